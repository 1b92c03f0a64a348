// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <random>

#include <sluice/blocks/builder.hpp>

#include "block_comparison.hpp"
#include "tests/support/typed_cells.hpp"

namespace sluice::parquet {
namespace {

using blocks::Piece;

struct CellSamples {
  std::string type;
  std::vector<std::string> cells;  // a leading ' makes one quoted
};

const std::vector<CellSamples>& fitting_cells() {
  static const std::vector<CellSamples> kCells = {{"boolean", {"true", "false", "'t"}},
                                                  {"int32", {"0", "-17", "2147483647", "'12"}},
                                                  {"int64", {"1", "9007199254740993", "1e3"}},
                                                  {"float", {"1.5", "'NaN"}},
                                                  {"double", {"2", "-0.0", "1.25e-7", "'-Infinity"}},
                                                  {"decimal(10,2)", {"19.9", "'19.90", "-0.01"}},
                                                  {"string", {"'", "'paid", "'é\n\"\\", "12", "true"}},
                                                  {"binary", {"'\\x", "'\\x00ff"}},
                                                  {"json", {R"('{"a": [1, "é"]})", "'null", R"({"b": "\n"})", "7"}},
                                                  {"date", {"'2024-02-29", "'infinity", "'0044-03-15 BC"}},
                                                  {"time", {"'23:59:59.5"}},
                                                  {"timestamp", {"'2024-01-01 00:00:01.001"}},
                                                  {"timestamptz", {"'2024-01-01 00:00:01+05:30"}},
                                                  {"list<string>", {"'{}", R"('{a,NULL,"b \"c"})", R"(["x",null])"}},
                                                  {"list<int32>", {"'{1,2}", "[]"}},
                                                  {"map<int64>", {R"({"a":1,"b":null})"}},
                                                  {"struct<a:string>", {R"({"a":"x"})", "{}"}}};
  return kCells;
}

const std::vector<std::string>& unusual_cells() {
  static const std::vector<std::string> kCells = {"",
                                                  "-",
                                                  "01",
                                                  "1.",
                                                  "-.5",
                                                  "1.2.3",
                                                  " 1",
                                                  "null",
                                                  "t",
                                                  "\"x\"",
                                                  "1,2",
                                                  "1],[2",
                                                  "1,\"z\":2",
                                                  "\xEF\xBB\xBF[]",
                                                  "'\xC3",
                                                  "'{\xFF}",
                                                  "'\"\xFF\"",
                                                  "0.333",
                                                  "'{{1},{2}}",
                                                  "'[0:0]={1}",
                                                  "'{",
                                                  "'__debezium_unavailable_value",
                                                  R"({"a":1,"a":2})",
                                                  std::string(128, '[') + std::string(128, ']')};
  return kCells;
}

blocks::Pattern event_pattern(std::size_t columns, std::uint64_t first_index, std::string_view rest = R"(},"op":"r"})") {
  return {Piece::literal(R"({"before":null,"after":)"), Piece::row(columns), Piece::literal(R"(,"source":{"db":"shop","index":)"),
          Piece::counter(first_index, 2), Piece::literal(rest)};
}

void compare_random_block(std::mt19937_64& random, bool is_usual) {
  constexpr std::uint32_t kRows = 40;
  const auto pick = [&](const auto& choices) -> const auto& { return choices[random() % choices.size()]; };
  const bool is_event = random() % 3 > 0;
  const bool unwraps = is_event && random() % 2 == 0;
  const auto schema = std::make_shared<Schema>();
  const ColumnId parent = is_event && !unwraps ? schema->member(kRoot, "after") : kRoot;
  schema->set_type(parent, TypeKind::kStruct, Origin::kDatabase);
  std::vector<CellSamples> columns(1 + (random() % 6));
  const std::uint64_t first_index = is_usual || random() % 8 > 0 ? 95 : kExactInDouble - 20;
  blocks::Template shape{.payload = is_event ? event_pattern(columns.size(), first_index) : blocks::Pattern{Piece::row(columns.size())}};
  for (CellSamples& column : columns) {
    column = pick(fitting_cells());
    shape.columns.push_back("c" + std::to_string(shape.columns.size()));
    if (!is_usual && random() % 4 == 0) continue;
    const ColumnId id = schema->member(parent, shape.columns.back());
    schema->declare(id, column.type, random() % 2 == 0 ? Origin::kDatabase : Origin::kDeclared);
    (*schema)[id].keeps_original = random() % 2 == 0;
  }
  if (random() % 4 == 0) {
    schema->member(kRoot, "never_sent");
    schema->list_absent_members("__absent");
  }
  blocks::Builder builder;
  builder.reset(shape);
  for (; builder.rows() < kRows; builder.end_row()) {
    for (std::size_t i = 0; i < columns.size(); ++i) {
      std::string_view text = pick(columns[i].cells);
      if (!is_usual && random() % 12 == 0) text = pick(random() % 2 == 0 ? unusual_cells() : pick(fitting_cells()).cells);
      if (random() % 8 == 0) {
        builder.add(i, blocks::CellKind::kNull);
      } else if (text.starts_with('\'')) {
        builder.add(i, blocks::CellKind::kQuoted, text.substr(1));
      } else {
        builder.add(i, blocks::CellKind::kBare, text);
      }
    }
  }
  std::string bytes;
  builder.finish(bytes);
  const auto block = blocks::Block::parse(bytes);
  const StoredBlock stored = store_block(*block, schema, unwraps, /*reads_cells=*/true);
  EXPECT_EQ(stored.text, store_block(*block, schema, unwraps, /*reads_cells=*/false).text);
  EXPECT_TRUE(!is_usual || stored.rows_from_cells == kRows - 1) << stored.text;
}

void compare_typed_block(std::mt19937_64& random, blocks::Encoding encoding, const std::string& type, Origin origin) {
  const auto schema = std::make_shared<Schema>();
  schema->set_type(kRoot, TypeKind::kStruct, Origin::kDatabase);
  if (origin != Origin::kInferred) {
    const ColumnId id = schema->member(kRoot, "v");
    schema->declare(id, type, origin);
    (*schema)[id].keeps_original = random() % 2 == 0;
  }
  blocks::Builder builder;
  builder.reset({.columns = {"v"}, .payload = {Piece::row(1)}});
  for (; builder.rows() < 100; builder.end_row()) builder.add_typed(0, encoding, blocks::random_typed_cell(encoding, random));
  std::string bytes;
  builder.finish(bytes);
  const blocks::Block block = blocks::Block::parse(bytes).value();
  EXPECT_EQ(store_block(block, schema, /*unwraps=*/false, /*reads_cells=*/true).text,
            store_block(block, schema, /*unwraps=*/false, /*reads_cells=*/false).text);
}

void compare_typed_blocks(std::mt19937_64& random, blocks::Encoding encoding) {
  std::vector<std::string> types{"decimal(38,18)", "decimal(38,0)", "decimal(5,5)", "timestamp(ms)", "timestamptz(ns)"};
  for (const CellSamples& samples : fitting_cells()) types.push_back(samples.type);
  for (const std::string& type : types)
    compare_typed_block(random, encoding, type, random() % 2 == 0 ? Origin::kDatabase : Origin::kDeclared);
  compare_typed_block(random, encoding, "", Origin::kInferred);
}

// Changes a few characters of a usual value, so that many results lie just inside or outside its spelling and its range.
std::string nearly(std::string text, std::mt19937_64& random) {
  constexpr std::string_view kCharacters = "0000112345699-+.: TZe/";
  for (auto changes = random() % 3; changes > 0 && !text.empty(); --changes) {
    const std::size_t at = random() % text.size();
    const auto change = random() % 6;
    text.replace(at, change == 0 ? 0 : 1, change == 1 ? 0 : 1, kCharacters[random() % kCharacters.size()]);
  }
  return text;
}

void compare_nearly_usual_text(std::mt19937_64& random, const std::string& type, const std::vector<std::string>& usual) {
  const auto schema = std::make_shared<Schema>();
  schema->set_type(kRoot, TypeKind::kStruct, Origin::kDatabase);
  schema->declare(schema->member(kRoot, "v"), type, random() % 2 == 0 ? Origin::kDatabase : Origin::kDeclared);
  blocks::Builder builder;
  builder.reset({.columns = {"v"}, .payload = {Piece::row(1)}});
  for (; builder.rows() < 500; builder.end_row())
    builder.add(0, random() % 3 == 0 ? blocks::CellKind::kBare : blocks::CellKind::kQuoted, nearly(usual[random() % usual.size()], random));
  std::string bytes;
  builder.finish(bytes);
  const blocks::Block block = blocks::Block::parse(bytes).value();
  const StoredBlock stored = store_block(block, schema, /*unwraps=*/false, /*reads_cells=*/true);
  EXPECT_EQ(stored.text, store_block(block, schema, /*unwraps=*/false, /*reads_cells=*/false).text) << type;
}

std::uint64_t chosen_seed() {
  const char* const given = std::getenv("SLUICE_TEST_SEED");
  return given != nullptr ? std::stoull(given) : std::random_device()();
}

TEST(ParquetBlocks, ReadNearlyUsualTextAsTheirRecordsDo) {
  const std::uint64_t seed = chosen_seed();
  SCOPED_TRACE("SLUICE_TEST_SEED=" + std::to_string(seed));
  std::mt19937_64 random(seed);
  const std::vector<std::string> numbers{
      "0", "-0.50", "7", "-999.99", "999999999", "2147483647", "922337203685477580", "123456789.123456789"};
  const std::vector<std::string> dates{"2024-02-29", "1900-02-28", "0000-01-01", "9999-12-31"};
  const std::vector<std::string> times{"2024-02-29 23:59:59",     "1969-12-31T00:00:00.001",          "0001-01-01 00:00:00.123456",
                                       "2000-02-29T23:59:59.25Z", "9999-12-31 23:59:59.999999-23:59", "1969-12-31 20:00:00.5+02"};
  for (const char* type : {"int32", "int64", "decimal(5,2)", "decimal(2,2)", "decimal(38,0)", "decimal(38,9)", "decimal(38,30)"})
    compare_nearly_usual_text(random, type, numbers);
  compare_nearly_usual_text(random, "boolean", {"true", "false"});
  compare_nearly_usual_text(random, "date", dates);
  for (const char* type : {"timestamp", "timestamptz", "timestamp(ms)", "timestamptz(ms)", "timestamptz(ns)"})
    compare_nearly_usual_text(random, type, times);
}

TEST(ParquetBlocks, StoreWhatTheirRecordsStore) {
  const std::uint64_t seed = chosen_seed();
  SCOPED_TRACE("SLUICE_TEST_SEED=" + std::to_string(seed));
  std::mt19937_64 random(seed);
  for (int round = 0; round < 1000 && !HasFailure(); ++round) compare_random_block(random, /*is_usual=*/round % 4 == 0);
  for (unsigned encoding = 1; encoding <= blocks::kTypedEncodings; ++encoding)
    compare_typed_blocks(random, static_cast<blocks::Encoding>(encoding));
}

TEST(ParquetBlocks, AreDeclinedIfTheRowsCouldDifferInTheirMeaning) {
  EXPECT_TRUE(has_uniform_rows({.columns = {"op", "after"}, .payload = event_pattern(2, 0)}));
  EXPECT_FALSE(has_uniform_rows({.columns = {"op", "after"}, .payload = {Piece::row(2)}}));
  EXPECT_FALSE(has_uniform_rows({.columns = {"a"}, .payload = event_pattern(1, 0, R"(},"after":{"a":1}})")}));
  EXPECT_FALSE(has_uniform_rows({.columns = {"a"}, .payload = event_pattern(1, 0, "0}}")}));
  EXPECT_FALSE(has_uniform_rows({.columns = {"a"}, .payload = {Piece::row(1)}, .headers = {{"h", {Piece::cell(0)}}}}));
}

}  // namespace
}  // namespace sluice::parquet
