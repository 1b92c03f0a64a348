// SPDX-License-Identifier: Apache-2.0
#include <sluice/record_shape.hpp>

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>

#include <sluice/change/table.hpp>
#include <sluice/testing/source_driver.hpp>

namespace sluice {
namespace {

template <const RecordShape& kShape>
struct ShapedSource final : Source {
  struct Config {
    static void bind(Binding<Config>& /*b*/) {}
  };
  static constexpr Descriptor kDescriptor{.id = "shaped", .summary = "Emits one record", .records = kShape};
  static inline SourceRecord next;

  ShapedSource(Config /*config*/, Context& /*context*/) {}
  void open(std::optional<std::string_view> /*state*/) override {}
  void poll(const PollRequest& /*request*/, SourceWriter& writer) override { EXPECT_EQ(writer.append(next), AppendResult::kOk); }
  void on_result(std::uint64_t /*batch_id*/, BatchResult /*result*/) override {}
};

template <const RecordShape& kShape>
testing::PollReport emit_shaped(const SourceRecord& record) {
  testing::SourceOf<ShapedSource<kShape>> source;
  EXPECT_FALSE(source->open());
  ShapedSource<kShape>::next = record;
  return source->poll();
}

std::map<std::string, std::string> shaped_headers(const testing::TakenRecord& record) {
  return {record.headers.begin(), record.headers.end()};
}

constexpr RecordShape kShapeOfRows{.kind = RecordKind::kRows, .key = "id", .time = "at", .columns = "price: decimal(10,2)"};
constexpr RecordShape kShapeOfPairs{.kind = RecordKind::kRows, .key = "shop, id", .columns = "id: int64, shop: string"};
constexpr RecordShape kShapeOfEvents{.kind = RecordKind::kObjects, .key = "id"};

TEST(RecordShape, GivesARowItsKeyTimeFormatAndDescription) {
  const testing::TakenRecord row =
      emit_shaped<kShapeOfRows>({.payload = R"({"id":"01067","at":"1970-01-01T02:00:01+02:00"})"}).records.at(0);
  EXPECT_EQ(row.key, "01067");
  EXPECT_EQ(row.origin_timestamp_us, 1'000'000);
  EXPECT_EQ(row.format, Format::kJson);
  const TableSchema table = parse_table_schema(shaped_headers(row).at("sluice.schema"));
  EXPECT_EQ(key_names(table.columns), std::vector<std::string>{"id"});
  EXPECT_EQ(format_type(table.find("price")->type), "decimal(10,2)");
  EXPECT_TRUE(shaped_headers(row).contains("sluice.whole_row"));
}

TEST(RecordShape, KeepsTheOrderOfACompositeKey) {
  const testing::TakenRecord row = emit_shaped<kShapeOfPairs>({.payload = R"({"id":7,"shop":"a"})"}).records.at(0);
  EXPECT_EQ(row.key, R"({"shop":"a","id":7})");
  EXPECT_EQ(key_names(parse_table_schema(shaped_headers(row).at("sluice.schema")).columns), (std::vector<std::string>{"shop", "id"}));
}

TEST(RecordShape, AnObjectHasAKeyButReplacesNothing) {
  const testing::TakenRecord event = emit_shaped<kShapeOfEvents>({.payload = R"({"id":7})"}).records.at(0);
  EXPECT_EQ(event.key, "7");
  EXPECT_TRUE(event.headers.empty());
}

TEST(RecordShape, KeepsTheAuthorsKeyTimeAndTombstone) {
  const auto row = emit_shaped<kShapeOfRows>({.key = "own", .payload = R"({"id":7,"at":"never"})", .origin_timestamp_us = 5}).records.at(0);
  EXPECT_EQ(row.key, "own");
  EXPECT_EQ(row.origin_timestamp_us, 5);
  EXPECT_EQ(emit_shaped<kShapeOfRows>({.key = "7"}).records.at(0).payload, std::nullopt);
}

TEST(RecordShape, ReadsATimeInEveryUnit) {
  constexpr std::int64_t kMidnight = 1'767'225'600'000'000;
  const std::map<std::string, std::int64_t> times{{"1767225600", kMidnight},
                                                  {"1767225600.25", kMidnight + 250'000},
                                                  {"1767225600001", kMidnight + 1000},
                                                  {"1767225600000001", kMidnight + 1},
                                                  {"1767225600000001999", kMidnight + 1},
                                                  {R"("2026-01-01 00:00:00")", kMidnight},
                                                  {R"("2026-01-01")", kMidnight},
                                                  {"null", 0}};
  for (const auto& [time, expected] : times) {
    EXPECT_EQ(emit_shaped<kShapeOfRows>({.payload = R"({"id":1,"at":)" + time + '}'}).records.at(0).origin_timestamp_us, expected) << time;
  }
}

constexpr RecordShape kShapeWithANestedTime{.kind = RecordKind::kObjects, .time = "meta.at"};

TEST(RecordShape, FindsANestedTime) {
  for (const char* payload : {R"({"meta":{"at":2}})", R"({"meta.at":2})"})
    EXPECT_EQ(emit_shaped<kShapeWithANestedTime>({.payload = payload}).records.at(0).origin_timestamp_us, 2'000'000) << payload;
  EXPECT_EQ(emit_shaped<kShapeWithANestedTime>({.payload = R"({"meta":1})"}).records.at(0).origin_timestamp_us, 0);
}

TEST(RecordShape, RejectsAnItemOfAnotherShape) {
  const std::map<std::string, std::string> reasons{{"[1]", "not a JSON object"},
                                                   {"{", "JSON"},
                                                   {"{}", R"(key field "id")"},
                                                   {R"({"id":null})", R"(key field "id")"},
                                                   {R"({"id":[1]})", R"(key field "id")"},
                                                   {R"({"id":1,"at":"soon"})", R"(time field "at")"},
                                                   {R"({"id":1,"at":1e300})", R"(time field "at")"}};
  for (const auto& [payload, reason] : reasons) {
    const testing::PollReport report = emit_shaped<kShapeOfRows>({.payload = payload});
    EXPECT_TRUE(report.records.empty()) << payload;
    EXPECT_NE(report.rejected.at(0).reason.find(reason), std::string::npos) << report.rejected.at(0).reason;
    EXPECT_EQ(report.rejected.at(0).record.payload, payload);
  }
}

constexpr RecordShape kShapeWithABadType{.kind = RecordKind::kRows, .columns = "price: money"};
constexpr RecordShape kShapeWithAnEmptyName{.kind = RecordKind::kRows, .key = "id,"};
constexpr RecordShape kShapeWithoutAKind{.key = "id"};

TEST(RecordShape, AnInvalidDeclarationStopsTheSource) {
  EXPECT_EQ(testing::SourceOf<ShapedSource<kShapeWithABadType>>()->open().value_or(Outcome{}).code, "plugin.contract");
  EXPECT_EQ(testing::SourceOf<ShapedSource<kShapeWithAnEmptyName>>()->open().value_or(Outcome{}).code, "plugin.contract");
  EXPECT_EQ(testing::SourceOf<ShapedSource<kShapeWithoutAKind>>()->open().value_or(Outcome{}).code, "plugin.contract");
}

}  // namespace
}  // namespace sluice
