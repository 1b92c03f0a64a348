// SPDX-License-Identifier: Apache-2.0
// The deduplicate and sample transforms.
#include <fmt/format.h>

#include <random>
#include <set>

#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

struct KeyedInput {
  std::string payload;
  std::optional<std::string> key{};
  std::int64_t seconds = 1;
};

// One character per record: the number of its outputs, or F for a failure. Record n has the id n + 1.
std::string output_counts(Chain& chain, std::vector<KeyedInput> inputs, const RunOptions& options = {}) {
  std::vector<RecordView> records(inputs.size());
  for (std::size_t i = 0; i < inputs.size(); ++i) {
    inputs[i].payload = json(inputs[i].payload);
    records[i].id.low = i + 1;
    records[i].origin_timestamp = TimestampUs(inputs[i].seconds * 1'000'000);
    if (inputs[i].payload != "TOMBSTONE") records[i].payload = as_bytes(inputs[i].payload);
    if (inputs[i].key) records[i].key = as_bytes(*inputs[i].key);
  }
  std::string counts;
  chain.run(records, options, [&](std::size_t, const Transformed& result) {
    counts += result.failure ? 'F' : static_cast<char>('0' + result.outputs.size());
  });
  return counts;
}

std::unique_ptr<Chain> deduplicating(const std::string& keys = "", const std::string& later_steps = "") {
  return chain_of("{`type`:`deduplicate`,`fields`:[`id`]" + keys + "}" + later_steps);
}

std::vector<KeyedInput> numbered_inputs(int count, int distinct) {
  std::vector<KeyedInput> inputs;
  inputs.reserve(static_cast<std::size_t>(count));
  for (int i = 0; i < count; ++i) inputs.push_back({fmt::format("{{`id`:{}}}", i % distinct)});
  return inputs;
}

}  // namespace

TEST(Deduplicate, DropsRepeatsWithinItsBounds) {
  EXPECT_EQ(output_counts(*deduplicating(), {{"{`id`:1}"}, {"{`id`:2}"}, {"{`id`:1,`a`:0}"}, {"{`id`:`1`}"}, {"text"}}), "1100F");
  EXPECT_EQ(output_counts(*deduplicating(",`max_keys`:3"), numbered_inputs(6, 3)), "111000");
  EXPECT_EQ(output_counts(*deduplicating(",`max_keys`:2"), numbered_inputs(6, 3)), "111111");
  const std::string one = "{`id`:1}";
  EXPECT_EQ(
      output_counts(*deduplicating(",`window`:`10s`"), {{one, {}, 100}, {one, {}, 109}, {one, {}, 91}, {one, {}, 110}, {one, {}, 111}}),
      "10010");
  EXPECT_EQ(output_counts(*chain_of("{`type`:`deduplicate`,`fields`:[`a`,`b`]}"), {{"{`a`:`xy`,`b`:`z`}"}, {"{`a`:`x`,`b`:`yz`}"}}), "11");
  EXPECT_EQ(output_counts(*chain_of("{`type`:`deduplicate`,`fields`:[`a.b`]}"),
                          {{"{`a`:[{`b`:1},{`b`:2}]}"}, {"{`a`:[{`b`:1}]}"}, {"{`a`:[{`b`:1,`c`:0},{`b`:2}]}"}}),
            "110");
  EXPECT_EQ(output_counts(*chain_of("{`type`:`split`},{`type`:`deduplicate`,`fields`:[`.`]}"), {{"[1,1,2]"}, {"[2,3]"}}), "21");
}

TEST(Deduplicate, KeepsRecordsThatItCannotIdentify) {
  for (const char* const payload : {"{}", "{`id`:null}", "{`id`:``}", "{`id`:`__debezium_unavailable_value`}", "TOMBSTONE"})
    EXPECT_EQ(output_counts(*deduplicating(), {{payload, "k"}, {payload, "k"}}), "11") << payload;
}

TEST(Deduplicate, DoesNotUndoChanges) {
  const KeyedInput row{"{`id`:1}", "k"};
  EXPECT_EQ(output_counts(*deduplicating(), {row, {"TOMBSTONE", "other"}, row, {"TOMBSTONE", "k"}, row, row}), "110110");
  const KeyedInput change{"{`id`:1,`op`:`u`,`after`:{}}"};
  EXPECT_EQ(output_counts(*deduplicating(), {change, change}), "11");
  EXPECT_EQ(output_counts(*deduplicating(",`change_events`:`deduplicate`"), {change, change}), "10");
}

TEST(Deduplicate, AnUnwrappedRowCanReturnToAnEarlierValue) {
  const auto chain = chain_of("{`type`:`unwrap_envelope`},{`type`:`deduplicate`,`fields`:[`.`]}");
  const KeyedInput open{"{`op`:`u`,`after`:{`id`:1,`open`:true}}", "1"};
  EXPECT_EQ(output_counts(*chain, {open, {"{`op`:`u`,`after`:{`id`:1,`open`:false}}", "1"}, open}), "111");
}

TEST(Deduplicate, TopicsAndScopesAreSeparate) {
  const auto chain = deduplicating();
  EXPECT_EQ(output_counts(*chain, numbered_inputs(2, 1), {.topic = "a"}), "10");
  EXPECT_EQ(output_counts(*chain, numbered_inputs(2, 1), {.topic = "b"}), "10");
  EXPECT_EQ(output_counts(*chain, numbered_inputs(2, 1), {.topic = "a", .scope = 7}), "10");
  EXPECT_EQ(output_counts(*chain, numbered_inputs(2, 1), {.topic = "a", .scope = std::nullopt}), "11");
  EXPECT_EQ(output_counts(*chain, numbered_inputs(2, 1), {.topic = "a"}), "00");
}

TEST(Deduplicate, ACopyThatFailsLaterDoesNotCount) {
  const std::vector<KeyedInput> inputs{{"{`id`:1,`n`:`x`}"}, {"{`id`:2}"}, {"{`id`:1,`n`:`y`}"}, {"{`id`:1}"}, {"{`id`:1}"}, {"{`id`:2}"}};
  EXPECT_EQ(output_counts(*deduplicating("", ",{`type`:`cast`,`fields`:{`n`:`integer`}}"), inputs), "F1F100");
  EXPECT_EQ(output_counts(*deduplicating("", ",{`type`:`cast`,`fields`:{`n`:`integer`},`on_error`:`drop`}"), inputs), "010100");
}

// The caller discards the end of some batches, as after a nack, and sends those records again.
TEST(Deduplicate, EveryIdIsStoredOnceWhateverIsRetried) {
  std::mt19937_64 random(test_seed());
  const auto chain = deduplicating("", ",{`type`:`cast`,`fields`:{`n`:`integer`}}");
  std::vector<KeyedInput> inputs;
  std::vector<int> ids;
  std::set<int> expected;
  for (int i = 0; i < 3000; ++i) {
    const bool valid = random() % 10 != 0;
    ids.push_back(static_cast<int>(random() % 1000));
    inputs.push_back({fmt::format("{{`id`:{},`n`:`{}`}}", ids.back(), valid ? "1" : "x")});
    if (valid) expected.insert(ids.back());
  }
  std::set<int> stored;
  for (std::size_t next = 0; next < inputs.size();) {
    const auto batch = std::span(inputs).subspan(next, std::min<std::size_t>(1 + random() % 400, inputs.size() - next));
    const std::uint64_t position = chain->position();
    const std::string counts = output_counts(*chain, {batch.begin(), batch.end()});
    const std::size_t kept = random() % 2 == 0 ? batch.size() : random() % batch.size();
    chain->forget_from(position + kept);
    for (std::size_t i = 0; i < kept; ++i, ++next) ASSERT_TRUE(counts[i] != '1' || stored.insert(ids[next]).second);
  }
  EXPECT_EQ(stored, expected);
}

TEST(Sample, KeepsItsShareAndTheSameRecordsEachTime) {
  const auto sampled = [](const std::string& keys) {
    return output_counts(*chain_of("{`type`:`sample`," + keys + "}"), numbered_inputs(4000, 1));
  };
  const std::string tenth = sampled("`one_in`:10");
  EXPECT_NEAR(static_cast<double>(std::ranges::count(tenth, '1')), 400, 60);
  EXPECT_EQ(tenth, sampled("`one_in`:10"));
  EXPECT_NE(tenth, sampled("`one_in`:10,`seed`:1"));
  EXPECT_FALSE(sampled("`one_in`:1").contains('0'));
  const auto parts = output_counts(*chain_of("{`type`:`split`},{`type`:`sample`,`one_in`:2}"), std::vector<KeyedInput>(50, {"[0,0]"}));
  EXPECT_TRUE(parts.contains('1'));
  check_rejected("{`type`:`sample`}", "", "required");
}

TEST(Sample, KeepsAllOrNoneOfAKey) {
  const std::string counts = output_counts(*chain_of("{`type`:`sample`,`one_in`:2,`fields`:[`id`]}"), numbered_inputs(40, 20));
  EXPECT_EQ(counts.substr(0, 20), counts.substr(20));
  // Other machines and releases must choose the same keys.
  EXPECT_EQ(counts.substr(0, 20), "10110100101011110000");
  const auto rare = chain_of("{`type`:`sample`,`one_in`:1000000,`fields`:[`id`]}");
  EXPECT_EQ(output_counts(*rare, {{"{`id`:1}"}, {"{}"}, {"TOMBSTONE", "k"}}), "011");
}

TEST(Sample, ARowKeepsAllOrNoneOfItsChanges) {
  const auto chain = chain_of("{`type`:`sample`,`one_in`:2}");
  std::set<std::string> outcomes;
  for (int row = 0; row < 20; ++row) {
    const std::string key = std::to_string(row);
    outcomes.insert(output_counts(*chain, {{"{`op`:`c`,`after`:{}}", key}, {"{`op`:`d`,`before`:{}}", key}, {"{`op`:`t`,`after`:null}"}}));
  }
  EXPECT_EQ(outcomes, (std::set<std::string>{"001", "111"}));
}

}  // namespace sluice::transform::test
