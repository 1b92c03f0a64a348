// SPDX-License-Identifier: Apache-2.0
#include <cstddef>
#include <thread>

#include <sluice/abi/config_validator.h>
#include <sluice/abi/poll_options.h>
#include <sluice/abi/record_limit.h>
#include <sluice/abi/topic_copy.h>
#include <sluice/abi/traits.h>

#include "runtime/plugin/contract/checked_plugin.hpp"
#include "runtime/plugin/isolation/isolated_plugin.hpp"
#include "runtime/plugin/source_instance.hpp"
#include "runtime/plugin/trial.hpp"
#include "tests/abi/broken/broken_fixture.hpp"

namespace sluice::plugin {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Built plugins rely on these offsets.
static_assert(offsetof(sluice_condition, severity) == 4 && offsetof(sluice_condition, code) == 8 &&
              offsetof(sluice_condition, subject) == 24 && offsetof(sluice_condition, text) == 40 &&
              offsetof(sluice_condition, hint) == 56);
static_assert(offsetof(sluice_host_conditions, set) == 16 && offsetof(sluice_host_conditions, clear) == 24);
static_assert(offsetof(sluice_host_poll_options, set_topic) == 16 && offsetof(sluice_host_poll_options, request_result) == 24 &&
              offsetof(sluice_host_poll_options, partition_count) == 32);
static_assert(offsetof(sluice_config_validator, validate) == 8);
static_assert(offsetof(sluice_traits_factory, flags) == 8 && offsetof(sluice_traits_factory, action) == 16);
static_assert(offsetof(sluice_action, kind) == 4 && offsetof(sluice_action, name) == 8 && offsetof(sluice_action, summary) == 16 &&
              offsetof(sluice_action, flags) == 24);
static_assert(offsetof(sluice_action_request, name) == 8 && offsetof(sluice_action_request, arguments) == 24);
static_assert(offsetof(sluice_instance_actions, run) == 8 && offsetof(sluice_instance_actions, run_detached) == 16);
static_assert(offsetof(sluice_table_status, name) == 8 && offsetof(sluice_table_status, state) == 24 &&
              offsetof(sluice_table_status, rows_done) == 40 && offsetof(sluice_table_status, rows_total) == 48 &&
              offsetof(sluice_table_status, lag_ms) == 56 && offsetof(sluice_table_status, text) == 64 &&
              offsetof(sluice_table_status, hint) == 80);
static_assert(offsetof(sluice_host_tables, set) == 16 && offsetof(sluice_host_tables, remove) == 24);
static_assert(offsetof(sluice_host_record_limit, max_record_bytes) == 16);
static_assert(offsetof(sluice_topic_copy_request, partitions) == 4 && offsetof(sluice_topic_copy_request, topic) == 8 &&
              offsetof(sluice_topic_copy_request, kafka_name) == 24 && offsetof(sluice_topic_copy_request, configs) == 40 &&
              offsetof(sluice_topic_copy_request, inherited_configs) == 56);
static_assert(offsetof(sluice_topic_copy_response, partitions) == 4 && offsetof(sluice_topic_copy_response, retry) == 8 &&
              offsetof(sluice_topic_copy_response, len) == 12 && offsetof(sluice_topic_copy_response, text) == 16);
static_assert(offsetof(sluice_host_topic_copy, prepare) == 16);

struct RoutedRecords final : RecordSink {
  AppendAnswer append(const RecordView&, std::uint32_t output, std::optional<PartitionIndex>) override {
    topics.push_back(outputs.at(output));
    return AppendAnswer::kOk;
  }
  AppendAnswer refuse(const RecordView&, std::uint32_t, const Outcome&) override { return AppendAnswer::kInvalid; }
  CallResult<std::uint32_t> route(std::uint32_t output, std::string_view topic) override {
    if (topic == "rejected") return RecordSink::route(output, topic);
    outputs.emplace_back(topic);
    return static_cast<std::uint32_t>(outputs.size() - 1);
  }

  std::vector<std::string> outputs{"configured"};
  std::vector<std::string> topics;
};

class ExtensionCatalog : public BrokenPlugin {
 protected:
  void SetUp() override { std::filesystem::copy_file(SLUICE_TABLE_SOURCE, place("table_source")); }
  static TrialRequest request(std::string config, std::string plugin = "table_source") {
    return {.plugin = std::move(plugin),
            .connector = "",
            .is_sink = false,
            .config_json = std::move(config),
            .secrets = {"hunter2"},
            .deadline = std::chrono::seconds(30)};
  }
};

class Extensions : public ExtensionCatalog, public ::testing::WithParamInterface<std::string> {
 protected:
  void create() {
    auto plugin = GetParam() == "isolated" ? isolation::isolate(*catalog_, "table_source", {.record_bytes_max = 1024}).value()
                                           : loaded("table_source");
    if (GetParam() == "checked") plugin = contract::hold_to_contract(plugin);
    source_ = SourceInstance::create(plugin, "", {.connector_key = "tables", .secrets = {"hunter2"}, .record_bytes_max = 1024}).value();
  }
  void open(const std::string& config) {
    create();
    ASSERT_TRUE(source_->open(config, std::nullopt, {}));
  }
  void TearDown() override { EXPECT_TRUE(source_ && source_->close({})); }
  // An isolated plugin's conditions arrive on another thread.
  [[nodiscard]] std::vector<Condition> await_conditions(std::size_t count) const {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    while (source_->conditions().size() != count && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
    return source_->conditions();
  }
  PollReport poll() { return source_->poll({.partitions = 7}, records_, {}); }

  std::unique_ptr<SourceInstance> source_;
  RoutedRecords records_;
};
INSTANTIATE_TEST_SUITE_P(Hosting, Extensions, ::testing::Values("in_process", "isolated", "checked"));

TEST_P(Extensions, ConditionsAreMaskedAndCleared) {
  open(R"({"slot": "hunter2"})");
  const Condition condition = await_conditions(1).at(0);
  EXPECT_EQ(condition, (Condition{"slot.behind", "***", Severity::kError, "*** is behind\\n", "wait", condition.since}));
  poll();
  ASSERT_TRUE(source_->on_result(0, true, {}));
  EXPECT_TRUE(await_conditions(0).empty());
  EXPECT_THAT(source_->metrics(), ElementsAre(PluginMetric{.name = "acks_total", .value = 1, .is_counter = true}));
}

TEST_P(Extensions, RecordsGoToTheirTopicsAndEachPollStartsWithTheConfiguredOne) {
  open(R"({"topics": ["", "a", "a", "", "b"]})");
  for (int round = 0; round < 2; ++round) {
    records_.topics.clear();
    EXPECT_FALSE(poll().result_requested);
    EXPECT_THAT(records_.topics, ElementsAre("configured", "a", "a", "configured", "b"));
    ASSERT_TRUE(source_->on_result(0, false, {}));
  }
}

TEST_P(Extensions, ARejectedTopicFailsThePollWithTheHostsReason) {
  open(R"({"topics": ["a", "rejected"]})");
  const PollReport report = poll();
  EXPECT_FALSE(report.needs_result());
  EXPECT_THAT(report.failure.value_or(Outcome{}).text, HasSubstr("'rejected'"));
}

TEST_P(Extensions, AnInvalidTopicNameFailsThePoll) {
  open(R"({"topics": ["../a"]})");
  EXPECT_THAT(poll().failure.value_or(Outcome{}).text, HasSubstr("not a valid topic name"));
  EXPECT_TRUE(records_.topics.empty());
}

TEST_P(Extensions, ACheckpointNeedsAResultWithoutRecords) {
  open("{}");
  const PollReport report = poll();
  EXPECT_EQ(report.records, 0U);
  EXPECT_TRUE(report.needs_result());
  EXPECT_EQ(as_text(report.state.value_or(ByteVector{})), "partitions=7");
}

TEST_P(Extensions, AnActionSeesTheRecordLimitAndSetsATable) {
  open(R"({"slot": "hunter2"})");
  poll();
  EXPECT_EQ(source_->act({"snapshot", R"({"table": "public.t"})"}, {}).value(), R"({"max_record_bytes":928})");
  const std::vector<TableStatus> expected{{"public.t", "snapshot", 1, 2, 3, "***", "h"}};
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  while (source_->tables() != expected && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
  EXPECT_EQ(source_->tables(), expected);
  EXPECT_EQ(source_->act({"snapshot", "{}"}, {}).error().text, "*** has no such table");
}

TEST_P(Extensions, ADetachedActionNeedsNoOpenInstanceAndShortSecretsLeaveItsResultIntact) {
  create();
  EXPECT_EQ(source_->act_detached(R"({"slot": "hunter2"})", {"slot", "{}"}, {}).value(), R"({"slot":"hunter2","key":"tables"})");
}

TEST_F(ExtensionCatalog, InspectionReportsTraits) {
  install("frozen_1_1");
  const ConnectorDescriptor current = catalog_->inspect("table_source").value().connectors.at(0);
  EXPECT_TRUE(current.can_wait);
  ASSERT_EQ(current.actions.size(), 2U);
  EXPECT_TRUE(current.actions[0].changes_data && !current.actions[0].is_detached);
  EXPECT_TRUE(!current.actions[1].changes_data && current.actions[1].is_detached);
  EXPECT_TRUE(catalog_->inspect("frozen_1_1").value().connectors.at(0).actions.empty());
}

TEST(TableLimits, StreamingTablesCannotCrowdOutAHeldOne) {
  const std::vector<std::string> secrets;
  TableSet tables(secrets);
  const auto set = [&](const std::string& name, std::string_view state) {
    const sluice_table_status abi{sizeof abi, 0, {name.data(), name.size()}, {state.data(), state.size()}, 0, 0, -9, {nullptr, 5}, {}};
    tables.table()->set(tables.table()->host_data, &abi);
  };
  for (unsigned i = 0; i <= SLUICE_TABLES_MAX; ++i) set(std::to_string(i), "streaming");
  set("z", "held");
  EXPECT_EQ(tables.list().size(), SLUICE_TABLES_MAX);
  EXPECT_EQ(tables.list().back(), (TableStatus{.name = "z", .state = "held"}));
}

TEST_F(ExtensionCatalog, InspectionReportsWhetherAConnectorIsNodeLocal) {
  install("frozen_1_1");
  EXPECT_TRUE(catalog_->inspect("table_source").value().connectors.at(0).node_local);
  EXPECT_FALSE(catalog_->inspect("frozen_1_1").value().connectors.at(0).node_local);
}

TEST_F(ExtensionCatalog, ValidateRunsThePluginsOwnChecks) {
  EXPECT_FALSE(catalog_->validate(request("{}")).value());
  const Outcome fault = catalog_->validate(request(R"({"slot": "a hunter2"})")).value().value_or(Outcome{});
  EXPECT_EQ(fault.outcome_class, OutcomeClass::kInvalidConfig);
  EXPECT_EQ(fault.pointer, "/slot");
  EXPECT_EQ(fault.text, "a *** contains a space");
}

TEST_F(ExtensionCatalog, ValidateRejectsSeveralWorkersForASourceWithoutSplits) {
  TrialRequest parallel = request("{}");
  parallel.workers = 2;
  EXPECT_THAT(catalog_->validate(parallel).value().value_or(Outcome{}).text, HasSubstr("workers = 2"));
}

TEST_F(ExtensionCatalog, APluginWithoutAValidatorPasses) {
  install("frozen_1_1");
  EXPECT_FALSE(catalog_->validate(request("{}", "frozen_1_1")).value());
}

TEST_F(ExtensionCatalog, ATrialReportsTheConditionsOfOpen) {
  const TrialReport report = catalog_->trial(request(R"({"slot": "hunter2"})")).value();
  EXPECT_FALSE(report.failure);
  EXPECT_EQ(report.conditions.at(0).subject, "***");
  EXPECT_EQ(report.conditions.at(0).severity, Severity::kError);
}

class ConditionLimits : public ::testing::Test {
 protected:
  void set(const std::string& subject, std::int32_t severity) {
    const sluice_condition abi{sizeof abi, severity, {"c", 1}, {subject.data(), subject.size()}, {nullptr, 5}, {}};
    set_.table()->set(set_.table()->host_data, &abi);
  }
  ManualClock clock_;
  std::vector<std::string> secrets_;
  ConditionSet set_{clock_, secrets_};
};

TEST_F(ConditionLimits, AnUpdateKeepsTheStartTime) {
  clock_.set_wall(TimestampUs(1));
  set("a", SLUICE_SEVERITY_INFO);
  clock_.set_wall(TimestampUs(2));
  set("a", 99);
  EXPECT_THAT(set_.list(), ElementsAre(Condition{"c", "a", Severity::kWarning, "", "", TimestampUs(1)}));
}

TEST_F(ConditionLimits, MildConditionsCannotCrowdOutAnError) {
  for (unsigned i = 0; i < 2 * SLUICE_CONDITIONS_MAX; ++i) set(std::to_string(i), SLUICE_SEVERITY_INFO);
  set("unreadable", SLUICE_SEVERITY_ERROR);
  EXPECT_EQ(set_.list().size(), SLUICE_CONDITIONS_MAX);
  EXPECT_EQ(set_.list().back().subject, "unreadable");
}

}  // namespace
}  // namespace sluice::plugin
