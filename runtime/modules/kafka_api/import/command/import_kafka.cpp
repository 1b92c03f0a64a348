// SPDX-License-Identifier: Apache-2.0
// Runs the rounds of an import. Each round brings Sluice up to the state that the old cluster had at its start.
#include "runtime/modules/kafka_api/import/command/import_kafka.hpp"

#include <atomic>
#include <csignal>

#include <fmt/format.h>
#include <poll.h>
#include <boost/json.hpp>

#include "core/base/checksum.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/modules/kafka_api/import/command/import_state.hpp"

namespace sluice::app {
namespace {

constexpr int kImportPauseMs = 500;
constexpr std::chrono::seconds kImportProgressInterval{5};
constexpr std::chrono::seconds kImportCheckInterval{10};  // of the configs and the new records, while following
constexpr std::chrono::seconds kImportQuietRetries{5};
constexpr std::chrono::seconds kImportPatience{60};  // without progress, unless following

std::atomic<int> import_signals = 0;  // NOLINT(cppcoreguidelines-avoid-non-const-global-variables)

void count_import_signals() {
  struct sigaction action{};
  action.sa_handler = [](int) { ++import_signals; };
  action.sa_flags = SA_RESTART;
  for (const int signal : {SIGINT, SIGTERM}) sigaction(signal, &action, nullptr);
}

template <typename Found>
Result<void> check_selection(std::string_view what, const NameSelection& selection, const Found& found) {
  for (const std::string& pattern : selection.included) {
    if (std::ranges::none_of(found, [&](const auto& item) { return NameSelection::matches(pattern, item.first); }))
      return fail(ImportErrc::kSettings, fmt::format("no {} of the old cluster matches `{}`", what, pattern));
  }
  return {};
}

// Kafka's base64 has other symbols and no padding.
bool is_same_cluster_id(std::string kafka, std::string sluice) {
  for (std::string* id : {&kafka, &sluice}) std::erase_if(*id, [](char c) { return std::string_view("+/-_=").contains(c); });
  return kafka == sluice;
}

class KafkaImport {
 public:
  KafkaImport(const Console& console, const ImportKafkaOptions& options, const OldCluster& old, const Remote& sluice, std::uint32_t source)
      : console_(console), state_{options, old, sluice, source, [this] { return tick(); }} {}

  Result<ExitCode> run() {
    if (state_.options.follow) SLUICE_CHECK(follow());
    SLUICE_CHECK(persist([this] { return final_round(); }));
    SLUICE_CHECK(persist([this] { return find_changes(); }));
    return report_import(console_, state_);
  }

 private:
  Result<void> tick() {
    const int signals = import_signals - (state_.options.follow ? 1 : 0);
    if (signals > 0) return fail(ImportErrc::kInterrupted, "the import was interrupted");
    if (signals == 0 && state_.options.follow && !std::exchange(is_finishing_, true))
      console_.warn("Finishing: copying and verifying the rest. Press Ctrl-C again to abort.");
    if (const auto now = ImportClock::now(); now - printed_at_ >= kImportProgressInterval) {
      printed_at_ = now;
      print_progress();
    }
    return {};
  }

  void print_progress() {
    if (std::exchange(printed_work_, work_done()) == work_done()) return;
    std::int64_t left = 0;
    for (const PartitionWork& item : select_partitions(state_, [](const PartitionWork&) { return true; }))
      left += std::max<std::int64_t>(item.partition().old.stable_end - std::max(item.partition().next, item.partition().old.start), 0);
    if (state_.is_verifying && !is_caught_up_) return console_.warn(fmt::format("Verifying: {} records compared", state_.compared_records));
    console_.warn(fmt::format("{}: {} records copied, {} to go", is_caught_up_ ? "Following" : "Copying", state_.copied_records, left));
  }

  [[nodiscard]] std::uint64_t work_done() const { return state_.copied_records + (is_caught_up_ ? 0 : state_.compared_records); }

  Result<void> verify(bool other_writers) {
    state_.is_verifying = true;
    Result<void> verified = verify_records(state_, select_partitions(state_, [&](const PartitionWork& item) {
                                             const PartitionImport& partition = item.partition();
                                             const bool is_due =
                                                 partition.verified.end != partition.old.stable_end || partition.verified.is_stale;
                                             return is_due && item.topic.has_other_writer == other_writers;
                                           }));
    state_.is_verifying = false;
    return verified;
  }

  Result<void> round(bool checks) {
    SLUICE_CHECK(survey_old_cluster(state_, checks));
    for (auto& [name, topic] : state_.topics) topic.is_inspected = topic.is_inspected && !checks;
    SLUICE_CHECK(prepare_topics(state_));
    SLUICE_CHECK(verify(true));
    SLUICE_CHECK(copy_records(state_));
    SLUICE_CHECK(update_topics(state_));
    if (checks) SLUICE_CHECK(verify(false));
    return {};
  }

  // The first error that a later round may not have, or an empty string.
  [[nodiscard]] std::string first_error() const {
    for (const auto& [name, topic] : state_.topics) {
      if (!topic.error.empty() && topic.problem.empty()) return fmt::format("topic {}: {}", name, topic.error);
    }
    for (const auto& [name, group] : state_.groups) {
      if (!group.error.empty()) return fmt::format("group {}: {}", name, group.error);
    }
    return {};
  }

  // Prints each problem once, and each error that lasts. Returns whether the round had no error.
  bool review(const Result<void>& outcome) {
    std::set<std::string> lines;
    for (const auto& [name, topic] : state_.topics) {
      if (!topic.problem.empty()) lines.insert(fmt::format("topic {}: {}", name, topic.problem));
    }
    for (const auto& [name, group] : state_.groups) {
      if (!group.problem.empty()) lines.insert(fmt::format("group {}: {}", name, group.problem));
    }
    has_problems_ = !lines.empty();
    const std::string error = outcome ? first_error() : outcome.error().message();
    if (error.empty() || std::exchange(reviewed_copies_, state_.copied_records) != state_.copied_records) healthy_at_ = ImportClock::now();
    const std::string retrying = error + "; retrying";
    if (ImportClock::now() - healthy_at_ >= kImportQuietRetries) lines.insert(retrying);
    for (const std::string& line : lines) {
      // The numbers in a line can change with every round.
      const bool is_new = std::ranges::none_of(warned_, [&](const std::string& other) { return subject_of(other) == subject_of(line); });
      if (is_new && (state_.options.follow || line == retrying)) console_.warn("warning: " + printable(line));
    }
    warned_ = std::move(lines);
    return error.empty();
  }

  static std::string_view subject_of(std::string_view line) { return line.substr(0, line.find(": ")); }

  Result<void> follow() {
    for (ImportClock::time_point checked_at{}; import_signals == 0; poll(nullptr, 0, kImportPauseMs)) {
      const bool checks = !is_caught_up_ || ImportClock::now() - checked_at >= kImportCheckInterval;
      Result<void> outcome = round(checks);
      if (outcome) outcome = copy_groups(state_, false);
      if (checks) checked_at = ImportClock::now();
      SLUICE_CHECK(tick());
      if (!review(outcome) || std::exchange(is_caught_up_, true) || is_finishing_) continue;
      printed_work_ = work_done();
      console_.warn(fmt::format("Caught up{}. To switch, stop the producers and consumers of the old cluster, then press Ctrl-C.",
                                has_problems_ ? ", except for the problems above" : ""));
    }
    is_caught_up_ = false;
    return {};
  }

  // Repeats a step until it has no error. The errors of single topics and groups stay in their status if patience runs out.
  Result<void> persist(const std::function<Result<void>()>& step) {
    for (bool is_first = true;; is_first = false) {
      Result<void> outcome = step();
      SLUICE_CHECK(tick());
      if (is_first && !is_exhausted_) healthy_at_ = ImportClock::now();
      if (review(outcome)) return {};
      is_exhausted_ = ImportClock::now() - healthy_at_ >= kImportPatience;
      if (is_exhausted_) return outcome;
      poll(nullptr, 0, kImportPauseMs);
    }
  }

  // Trusts nothing that an earlier round learnt about the ends of the partitions.
  Result<void> final_round() {
    for (auto& [name, topic] : state_.topics) {
      topic.is_configured = false;
      for (PartitionImport& partition : topic.partitions) partition.verified.is_stale = true;
    }
    if (!state_.options.groups.is_empty()) {
      SLUICE_TRY(state_.other_groups, state_.old.other_groups());
    }
    SLUICE_CHECK(round(true));
    // Retention may have moved the first offsets, which the groups are checked against.
    for (auto& [name, topic] : state_.topics) topic.is_inspected = false;
    SLUICE_CHECK(prepare_topics(state_));
    SLUICE_CHECK(copy_groups(state_, true));
    return {};
  }

  // Marks the topics and groups that have changed in the old cluster since the final round.
  Result<void> find_changes() {
    ImportState now{state_.options, state_.old, state_.sluice, state_.source, state_.tick, state_.other_groups};
    SLUICE_CHECK(survey_old_cluster(now, true));
    for (const auto& [name, topic] : now.topics) {
      const auto [known, is_new] = state_.topics.try_emplace(name, topic);
      if (!known->second.is_ok()) continue;
      if (!topic.error.empty()) return fail(ImportErrc::kOldCluster, fmt::format("topic {}: {}", name, topic.error));
      known->second.behind = is_new || known->second.is_deleted ? "it is new in the old cluster" : change_of(known->second, topic);
    }
    for (const auto& [name, group] : now.groups) {
      const auto [known, is_new] = state_.groups.try_emplace(name, group);
      if (!known->second.is_ok()) continue;
      if (!group.error.empty()) return fail(ImportErrc::kOldCluster, fmt::format("group {}: {}", name, group.error));
      if (is_new || known->second.commits != group.commits) known->second.behind = "it still commits offsets in the old cluster";
    }
    return {};
  }

  static std::string change_of(const TopicImport& copied, const TopicImport& now) {
    if (copied.configs != now.configs || copied.old_partitions != now.old_partitions) return "its configs or partitions have changed";
    for (std::size_t i = 0; i < now.old_partitions; ++i) {
      const OldBounds& bounds = now.partitions[i].old;
      if (bounds.stable_end != copied.partitions[i].verified.end) return fmt::format("partition {} still gets new records", i);
      if (bounds.stable_end != bounds.end)
        return fmt::format("partition {} has an open transaction or new records from offset {} on", i, bounds.stable_end);
    }
    return {};
  }

  const Console& console_;
  ImportState state_;
  ImportClock::time_point printed_at_ = ImportClock::now();
  ImportClock::time_point healthy_at_ = ImportClock::now();  // the last round without an error, or with progress
  std::uint64_t printed_work_ = 0;
  std::uint64_t reviewed_copies_ = 0;
  std::set<std::string> warned_;
  bool has_problems_ = false;
  bool is_caught_up_ = false;
  bool is_finishing_ = false;
  bool is_exhausted_ = false;
};

}  // namespace

Result<ExitCode> import_kafka(const Console& console, const ServerOptions& server, const ImportKafkaOptions& options) {
  SLUICE_TRY(const Remote sluice, Remote::find(server));
  SLUICE_TRY(const OldCluster old, OldCluster::connect(options.brokers, options.command_config));
  // An empty write checks the role and the feature level.
  SLUICE_TRY(const auto probe, sluice.post("/api/v1/import/records", boost::json::object{{"writes", boost::json::array()}}));
  SLUICE_TRY(const auto topics, old.topics());
  const std::string old_id = old.id();
  if (is_same_cluster_id(old_id, std::string(probe.at("cluster_id").as_string())))
    return fail(ImportErrc::kSettings, "--from names this Sluice itself, and must name the old cluster");
  SLUICE_CHECK(check_selection("topic", options.topics, topics));
  if (!options.groups.included.empty()) {
    SLUICE_TRY(auto groups, old.groups());
    SLUICE_TRY(const auto others, old.other_groups());
    for (const std::string& name : others) groups.try_emplace(name, false);
    SLUICE_CHECK(check_selection("group", options.groups, groups));
  }
  count_import_signals();
  return KafkaImport(console, options, old, sluice, static_cast<std::uint32_t>(xxh3_64(as_bytes(old_id))) | 1U).run();
}

}  // namespace sluice::app
