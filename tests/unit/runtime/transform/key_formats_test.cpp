// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <sluice/abi/record.h>

#include "runtime/modules/formats/codecs.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

struct KeyedRecord {
  std::optional<std::string> key{};
  std::optional<std::string> payload{};
  std::vector<std::pair<std::string, std::string>> headers{};
  decltype(RecordView::format) format = SLUICE_FORMAT_RAW;
};

std::string run_keyed(const std::string& config, const KeyedRecord& given) {
  const auto chain = Chain::create(json("{" + config + "}"), {.codecs = format::make_codec_factory("."), .jq_worker = SLUICE_JQ_WORKER});
  if (!chain) return chain.error().pointer + ": " + chain.error().message;
  const std::string key = json(given.key.value_or(""));
  const std::string payload = json(given.payload.value_or(""));
  Headers headers;
  for (const auto& [name, value] : given.headers) EXPECT_TRUE(headers.add(name, as_bytes(value)));
  RecordView record{};
  if (given.key) record.key = as_bytes(key);
  if (given.payload) record.payload = as_bytes(payload);
  record.headers = headers.view();
  record.format = given.format;
  std::string shown;
  (*chain)->run({&record, 1}, {.topic = "in"}, [&](std::size_t, const Transformed& result) { shown = show(result); });
  return shown;
}

constexpr const char* kCsvKeyIn = "`input_key_format`:{`type`:`csv`,`columns`:[`id`,`shop`]}";
constexpr const char* kCsvKeyOut = "`output_key_format`:{`type`:`csv`,`columns`:[`shop`,`id`]}";

}  // namespace

TEST(KeyFormat, ADecodedKeyIsWrittenAsJsonAndThePayloadIsNotTouched) {
  EXPECT_EQ(run_keyed(kCsvKeyIn, {"7,a", "{ broken"}), "{ broken key={`id`:`7`,`shop`:`a`}");
}

TEST(KeyFormat, ATombstoneHasItsKeyConverted) {
  EXPECT_EQ(run_keyed(std::string(kCsvKeyIn) + "," + kCsvKeyOut, {"7,a"}), "TOMBSTONE key=a,7");
}

TEST(KeyFormat, RecordsWithoutAKeyAndMarkersPass) {
  const std::string both = std::string(kCsvKeyIn) + "," + kCsvKeyOut;
  EXPECT_EQ(run_keyed(both, {.payload = "x"}), "x");
  EXPECT_EQ(run_keyed(both, {.headers = {{"sluice.marker", "commit 1 2"}}}), "TOMBSTONE sluice.marker:commit 1 2");
  EXPECT_EQ(run_keyed(std::string("`input_key_format`:`json`,") + kCsvKeyOut, {"null", "x"}), "x");
}

TEST(KeyFormat, StepsReadAndWriteTheFieldsOfAKey) {
  const std::string steps = ",`transforms`:[{`type`:`mask`,`fields`:[`$key.shop`]},{`type`:`route`,`topic`:`t{$key.id}`}]";
  EXPECT_EQ(run_keyed(kCsvKeyIn + steps, {"7,a"}), "TOMBSTONE key={`id`:`7`,`shop`:`***`} topic=t7");
  EXPECT_EQ(run_keyed(kCsvKeyIn + (",`transforms`:[" + jq(".id = $key.id") + "]"), {"7,a", "{}"}), "{`id`:`7`} key={`id`:`7`,`shop`:`a`}");
}

TEST(KeyFormat, EachOutputOfASplitHasItsOwnKey) {
  const std::string steps = ",`transforms`:[{`type`:`split`},{`type`:`add_fields`,`copy`:{`$key.id`:`n`}}]";
  EXPECT_EQ(run_keyed(std::string(kCsvKeyIn) + "," + kCsvKeyOut + steps, {"7,a", "[{`n`:1},{`n`:2}]"}),
            "{`n`:1} key=a,1 | {`n`:2} key=a,2");
}

TEST(KeyFormat, AJsonKeyKeepsItsBytesUnlessAStepChangesIt) {
  EXPECT_EQ(run_keyed("`input_key_format`:`json`", {"{ `id`: 7 }", "x"}), "x key={ `id`: 7 }");
  EXPECT_EQ(run_keyed("`input_key_format`:`json`,`output_key_format`:`json`", {"{ `id`: 7 }", "x"}), "x key={`id`:7}");
  EXPECT_EQ(run_keyed("`input_key_format`:`json`,`transforms`:[{`type`:`mask`,`fields`:[`$key.id`]}]", {"{ `id`: 7 }", "{}"}),
            "{} key={`id`:`***`}");
}

TEST(KeyFormat, ABlankPayloadDoesNotHideABadKey) {
  const KeyedRecord blank{.key = "{ broken", .payload = " ", .format = SLUICE_FORMAT_TEXT};
  EXPECT_THAT(run_keyed("`input_key_format`:`json`", blank), ::testing::StartsWith("FAILED input_key_format: "));
  EXPECT_THAT(run_keyed(kCsvKeyOut, blank), ::testing::StartsWith("FAILED output_key_format: "));
}

TEST(KeyFormat, AFailureNamesTheKeyAndItsSetting) {
  using ::testing::StartsWith;
  EXPECT_EQ(
      run_keyed("`input_key_format`:`text`", {"\xFF", "x"}),
      "FAILED input_key_format: the payload is not UTF-8 text; set input_format = `raw` (for a key, the setting is input_key_format)");
  EXPECT_THAT(run_keyed(kCsvKeyIn, {"", "x"}), StartsWith("FAILED input_key_format: the key is empty"));
  EXPECT_THAT(run_keyed(kCsvKeyOut, {"{`id`:7}", "x"}),
              ::testing::AllOf(StartsWith("FAILED output_key_format: "), ::testing::EndsWith("without input_key_format, a key is text")));
  EXPECT_THAT(run_keyed("`output_key_format`:`jsno`", {}), StartsWith("/output_key_format: unknown format"));
}

}  // namespace sluice::transform::test
