// SPDX-License-Identifier: Apache-2.0
#include "sdk/src/mirror/engine/change_model.hpp"

#include <iostream>
#include <random>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <sluice/blocks/mixed.hpp>
#include <sluice/testing/test_host.hpp>

namespace sluice::mirror {
namespace {

// Each capital letter from A to F is a cell.
blocks::Pattern pattern_of(std::string_view text) {
  blocks::Pattern pattern;
  for (const char& c : text)
    pattern.push_back(c >= 'A' && c <= 'F' ? blocks::Piece::cell(static_cast<std::size_t>(c - 'A')) : blocks::Piece::literal({&c, 1}));
  return pattern;
}

std::string change_text(const RowChange* change) {
  if (change == nullptr || !change->position) return "nothing";
  std::string text = fmt::format("{} {}.{}.{} {} {} {} {}", static_cast<int>(change->operation), change->database, change->schema,
                                 change->table, change->position->commit, change->position->index, change->is_partial, change->expect_new);
  for (const auto* fields : {&change->values, &change->match}) {
    for (const Field& field : *fields)
      field.value.append_json(text += fmt::format(" {} {}=", field.name, static_cast<int>(field.value.kind())));
    text += ';';
  }
  return text;
}

TEST(ChangeModel, AgreesWithTheDecoderOrDeclinesForMutatedTemplatesAndCells) {
  const char* const given = std::getenv("SLUICE_TEST_SEED");  // NOLINT(concurrency-mt-unsafe): nothing sets variables
  const std::uint64_t seed = given != nullptr ? std::stoull(given) : std::random_device()();
  std::cout << "SLUICE_TEST_SEED=" << seed << std::endl;
  std::mt19937_64 random(seed);
  const auto any = [&](std::initializer_list<std::string_view> texts) { return texts.begin()[random() % texts.size()]; };
  testing::TestHost host;
  const Context context(host.table());
  ChangeDecoder decoder("code", context);
  const std::array<sluice_header, 2> headers{
      {{abi_text(cdc::kColumnsHeader), abi_bytes("{}")}, {abi_text(cdc::kGenerationHeader), abi_bytes("g")}}};
  int compared = 0;
  for (int round = 0; round < 3000; ++round) {
    std::string key = R"({"id":A})";
    std::string payload =
        fmt::format(R"({{"before":{{"id":A}},"after":{{"id":A,"v":B,"w":C}},{}"source":{{"table":{},"commit_lsn":D,"index":E}},)"
                    R"("op":"{}","ts_ms":F}})",
                    any({"", "", R"("unchanged":["w"],)", R"("unchanged":[B],)"}), any({"\"t\"", "\"t\"", "B"}), any({"c", "u", "d"}));
    for (auto left = random() % 3; left > 0; --left) {
      std::string& text = random() % 8 == 0 ? key : payload;
      const std::size_t at = random() % text.size();
      text.replace(at, random() % 2, any({"", "B", "\"B\"", "[B]", "-", "1", ".0", " ", "7182818284590400001", R"("v":C,)"}));
    }
    const blocks::Template shape{.columns = std::vector<std::string>(6), .key = pattern_of(key), .payload = pattern_of(payload)};
    sluice_record record{};
    record.flags = SLUICE_RECORD_HAS_KEY | SLUICE_RECORD_HAS_PAYLOAD;
    record.headers = headers.data();
    record.header_count = headers.size();
    ChangeModel model(context);
    if (!model.learn(shape, record)) continue;
    for (int row = 0; row < 20; ++row) {
      std::vector<blocks::Cell> cells(6);
      for (blocks::Cell& cell : cells) cell = {blocks::CellKind::kBare, any({"0", "12", "-3"})};
      blocks::Cell& odd = cells[random() % cells.size()];
      odd = {static_cast<blocks::CellKind>(random() % 3)};
      if (odd.kind != blocks::CellKind::kNull)
        odd.text =
            any({"", "w", "01", "1.", "+1", "-0", "1.50", "1e400", "1e99999999999", "true", "null", "[1]", "1,\"v\":2", "\xff", "é\n\\"});
      const RowChange* const change = model.read(cells, 0);
      if (change == nullptr) continue;
      blocks::append_pattern(*shape.key, shape, cells, 0, key.erase());
      blocks::append_pattern(shape.payload, shape, cells, 0, payload.erase());
      record.key = abi_bytes(key);
      record.payload = abi_bytes(payload);
      AppliedChanges none;
      SCOPED_TRACE(payload);
      ASSERT_EQ(change_text(change), change_text(decoder.decode(Record(record), none)));
      ++compared;
    }
  }
  EXPECT_GT(compared, 1000);
}

}  // namespace
}  // namespace sluice::mirror
