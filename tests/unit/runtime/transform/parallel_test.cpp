// SPDX-License-Identifier: Apache-2.0
// A chain that shares its batches with helper threads must give the results of one that does not.
#include "runtime/transform/parallel/parallel_chain.hpp"

#include <fmt/format.h>

#include <atomic>
#include <thread>

#include "runtime/transform/parallel/result_buffer.hpp"
#include "runtime/transform/steps/step.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

// Counts the records of a helper's chain.
class CountingChain final : public Chain {
 public:
  CountingChain(std::unique_ptr<Chain> chain, std::atomic<std::size_t>& records) : chain_(std::move(chain)), records_(records) {}
  void run(std::span<const RecordView> records, const RunOptions& options, const Receiver& receive) override {
    chain_->run(records, options, receive);
    records_ += records.size();
  }
  [[nodiscard]] std::uint64_t position() const override { return chain_->position(); }
  void forget_from(std::uint64_t position) override { chain_->forget_from(position); }
  [[nodiscard]] bool routes() const override { return chain_->routes(); }
  [[nodiscard]] bool is_stateless() const override { return chain_->is_stateless(); }
  std::vector<FieldReport> take_field_reports() override { return chain_->take_field_reports(); }
  void cancel() override { chain_->cancel(); }

 private:
  std::unique_ptr<Chain> chain_;
  std::atomic<std::size_t>& records_;
};

class ParallelChains : public testing::Test {
 protected:
  std::unique_ptr<Chain> shared(const std::string& steps) {
    return in_parallel(chain_of(steps), [this, steps] { return std::make_unique<CountingChain>(chain_of(steps), helped_); }, 3);
  }

  // The receiver waits at the first record until a helper has finished a slice.
  std::vector<std::string> run_helped(Chain& chain, const std::vector<std::string>& payloads, const Chain::Receiver& also = {}) {
    std::vector<std::string> texts;
    std::ranges::transform(payloads, std::back_inserter(texts), json);
    std::vector<RecordView> records(texts.size());
    for (std::size_t i = 0; i < texts.size(); ++i) {
      if (texts[i] != "TOMBSTONE") records[i].payload = as_bytes(texts[i]);
    }
    std::vector<std::string> shown;
    helped_ = 0;
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    chain.run(records, {.topic = "in"}, [&, caller = std::this_thread::get_id()](std::size_t index, const Transformed& result) {
      while (helped_ == 0 && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
      EXPECT_EQ(std::this_thread::get_id(), caller);
      EXPECT_EQ(index, shown.size());
      shown.push_back(show(result));
      if (also) also(index, result);
    });
    EXPECT_GT(helped_, 0U);
    return shown;
  }

  std::atomic<std::size_t> helped_{0};
};

TEST_F(ParallelChains, GiveTheResultsOfOneThreadInOrder) {
  const std::string steps =
      "{`type`:`split`,`field`:`items`,`when`:{`field`:`items`,`exists`:true}},{`type`:`filter`,`drop`:{`field`:`n`,`less_than`:10}},"
      "{`type`:`cast`,`fields`:{`n`:`integer`}},{`type`:`set_key`,`field`:`n`,`on_error`:`pass`},"
      "{`type`:`route`,`topic`:`t{n}`,`when`:{`field`:`n`,`at_least`:90}}";
  std::mt19937_64 random(test_seed());
  const auto serial = chain_of(steps);
  const auto parallel = shared(steps);
  for (int batch = 0; batch < 3; ++batch) {
    std::vector<std::string> payloads(400 + (random() % 1000));
    for (std::string& payload : payloads) {
      const std::uint64_t n = random() % 100;
      const std::vector<std::string> kinds{
          fmt::format("{{`n`:{}}}", n), fmt::format("{{`items`:[{{`n`:{}}},{{`n`:50}}]}}", n), "{`n`:`x`}", "{`n`", "TOMBSTONE", ""};
      payload = kinds[random() % kinds.size()];
    }
    ASSERT_EQ(run_helped(*parallel, payloads), run_batch(*serial, payloads));
  }
  EXPECT_EQ(parallel->position(), serial->position());
}

TEST_F(ParallelChains, TransformAgainWhatDoesNotFitABuffer) {
  const std::string steps = "{`type`:`add_fields`,`fields`:{`text`:`" + std::string(ResultBuffer::kBytesMax / 50, 'x') + "`}}";
  std::vector<std::string> payloads(400);
  for (std::size_t n = 0; n < payloads.size(); ++n) payloads[n] = fmt::format("{{`n`:{}}}", n);
  EXPECT_TRUE(run_helped(*shared(steps), payloads) == run_batch(*chain_of(steps), payloads));
}

TEST_F(ParallelChains, ReportAFieldOnceForAllThreads) {
  const auto chain = shared("{`type`:`rename_fields`,`fields`:{`emial`:`address`}}");
  std::vector<std::string> payloads(1000, "{`email`:`a`}");
  run_helped(*chain, payloads);
  auto reports = chain->take_field_reports();
  ASSERT_EQ(reports.size(), 1U);
  EXPECT_EQ(reports[0].misses, 1000U);
  EXPECT_FALSE(reports[0].found);
  payloads[200] = "{`emial`:`a`}";
  run_helped(*chain, payloads);
  reports = chain->take_field_reports();
  ASSERT_EQ(reports.size(), 1U);
  EXPECT_TRUE(reports[0].found);
}

TEST_F(ParallelChains, SurviveAReceiverThatThrows) {
  const auto chain = shared("{`type`:`delete_fields`,`fields`:[`a`]}");
  const std::vector<std::string> payloads(2000, "{`a`:1,`b`:2}");
  const auto give_up = [](std::size_t index, const Transformed&) {
    if (index == 130) throw std::runtime_error("no memory");
  };
  EXPECT_THROW(run_helped(*chain, payloads, give_up), std::runtime_error);
  EXPECT_EQ(run_helped(*chain, payloads), std::vector<std::string>(2000, "{`b`:2}"));
}

// A step type must not remember earlier records if it is added to this list.
TEST_F(ParallelChains, ShareOnlyTheseStepTypes) {
  std::string names;
  for (const StepType& type : step_types()) names += type.is_stateless ? fmt::format("{} ", type.name) : "";
  EXPECT_EQ(
      names,
      "add_fields update_fields delete_fields rename_fields keep_fields flatten cast mask hash timestamp filter split unwrap_envelope "
      "set_key route parse_json parse_regex parse_grok parse_logfmt parse_key_value parse_syslog parse_access_log "
      "parse_container_log ");
}

TEST_F(ParallelChains, LeaveStepsThatDependOnOrderToOneThread) {
  EXPECT_TRUE(chain_of("{`type`:`parse_access_log`}")->is_stateless());
  for (const std::string& step :
       {jq("."), std::string("{`type`:`deduplicate`,`fields`:[`id`]}"), std::string("{`type`:`add_fields`,`computed`:{`id`:`uuid_v7`}}")}) {
    EXPECT_FALSE(chain_of("{`type`:`parse_json`}," + step)->is_stateless()) << step;
  }
}

}  // namespace
}  // namespace sluice::transform::test
