// SPDX-License-Identifier: Apache-2.0
// The first byte chooses the parser: events of MySQL or of MariaDB, binary JSON, a statement, or a GTID set.
#include <array>
#include <cstdlib>

#include <sluice/utf8.hpp>

#include "binlog/binary_json.hpp"
#include "binlog/event_decoder.hpp"
#include "binlog/row.hpp"
#include "ddl/migration.hpp"
#include "ddl/statement.hpp"

namespace {

using namespace sluice::mysql_cdc;

Charset& fuzz_charset(std::uint64_t collation) {
  const auto convert = [](std::string_view /*character*/) { return std::string("?"); };
  static std::array charsets{Charset("utf8mb4", 4, convert), Charset("latin1", 1, convert), Charset("sjis", 2, convert),
                             Charset("binary", 1, convert),  Charset("utf16", 4, convert),  Charset("gb18030", 4, convert)};
  return charsets.at(collation % charsets.size());
}

void fuzz_rows(const TableMap& map, ByteReader in) {
  Row row;
  for (sluice::cdc::Tuple values; !in.empty();) {
    decode_row(map, in, row);
    row.read(values);
    if (values.size() != map.columns.size()) std::abort();
  }
}

void fuzz_events(ByteReader in, bool is_mariadb) {
  EventDecoder decoder;
  std::optional<TableMap> map;
  GtidSet gtids;
  while (!in.empty()) {
    ByteReader header = in;
    header.take(9);
    decoder.feed(in.take(header.little(4)));
    while (const auto event = decoder.next()) {
      if (const auto* table = std::get_if<TableMapHeader>(&event->content))
        map =
            TableMap::parse(table->definition, is_mariadb, fuzz_charset, [](std::size_t count) { return std::vector<KnownColumn>(count); });
      if (const auto* rows = std::get_if<RowsEvent>(&event->content); rows != nullptr && map) fuzz_rows(*map, ByteReader(rows->rows));
      if (const auto* query = std::get_if<QueryEvent>(&event->content))
        static_cast<void>(effects_of(query->text, query->database, query->sql_mode));
      if (const auto* begin = std::get_if<GtidEvent>(&event->content)) gtids.add(begin->gtid);
    }
  }
}

// Follows one table through statements that are separated by semicolons.
void fuzz_statements(std::string_view script) {
  std::optional<Shape> shape;
  for (bool is_mariadb = false; !script.empty(); is_mariadb = !is_mariadb) {
    for (const Effect& effect : effects_of(take_until(script, ';'), "db", is_mariadb ? 0 : 1U << 21U)) {
      const Shape* const before = shape ? &*shape : nullptr;
      static_cast<void>(migrate_by_copy(before, effect, is_mariadb));
      shape = effect.kind == Effect::Kind::kCreate ? created_shape(effect, is_mariadb) : migrate(before, effect, is_mariadb).shape;
      if (!shape || !sluice::is_utf8(shape->encode())) continue;
      sluice::JsonDocument document;
      if (!Shape::decode(document.parse(shape->encode()))) std::abort();
    }
  }
}

void fuzz_gtids(std::string_view text) {
  const auto set = GtidSet::parse(text);
  if (!set) return;
  const auto again = GtidSet::parse(set->text());
  if (!again || !again->contains(*set) || again->wire_format() != set->wire_format()) std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {  // NOLINT(readability-identifier-naming)
  try {
    ByteReader in({reinterpret_cast<const char*>(data), size});
    const int parser = in.byte() % 5;
    if (parser < 2) fuzz_events(in, parser == 1);
    if (std::string json; parser == 2) append_binary_json(in.rest(), json);
    if (parser == 3) fuzz_statements(in.rest());
    if (parser == 4) fuzz_gtids(in.rest());
  } catch (const Undecodable&) {
    return 0;
  }
  return 0;
}
