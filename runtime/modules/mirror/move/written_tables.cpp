// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/move/written_tables.hpp"

#include <map>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr std::uint64_t kComparedAgainBytesMax = std::uint64_t{64} << 20U;
constexpr std::uint64_t kWritesPerEventMax = 2;  // a delete and an insert

}  // namespace

Result<json::value> read_write_counters(const MoveEnds& ends, const std::vector<MirroredTable>& tables, std::uint64_t events) {
  if (!ends.into_postgres) return json::value();
  json::array names;
  for (const MirroredTable& table : tables) names.push_back(table.arguments());
  SLUICE_TRY(json::value counters, ends.act(mirror::Side::kTarget, "move", {{"stage", "writes"}, {"tables", names}}));
  counters.as_object()["events"] = events;
  return counters;
}

WrittenTables WrittenTables::between(const json::value& before, const json::value& now, const std::vector<MirroredTable>& tables) {
  WrittenTables written{.is_counted = value_field(now, "tables").is_object()};
  const std::uint64_t explained = (number_or_zero(now, "events") - number_or_zero(before, "events")) * kWritesPerEventMax;
  std::multimap<std::uint64_t, std::string> by_size;
  for (const MirroredTable& table : tables) {
    const std::string label = table.label();
    const json::value& first = value_field(value_field(before, "tables"), label);
    const json::value& last = value_field(value_field(now, "tables"), label);
    if (last.is_null()) {
      written.skipped.push_back(label);
    } else if (!first.is_null() && number_or_zero(last, "writes") > number_or_zero(first, "writes") + explained) {
      written.compared.push_back(label);
    } else if (value_field(first, "writes") != value_field(last, "writes") || value_field(first, "files") != value_field(last, "files")) {
      by_size.emplace(number_or_zero(last, "bytes"), label);
    }
  }
  std::uint64_t total = 0;
  for (const auto& [bytes, label] : by_size) {
    total += bytes;
    (total <= kComparedAgainBytesMax ? written.compared : written.skipped).push_back(label);
  }
  return written;
}

std::string WrittenTables::text() const {
  if (!is_counted) return "They were not compared again, so any later change by another writer at the target is undetected.\n";
  std::string text;
  if (!compared.empty())
    text = fmt::format("Written since then, and found equal again: {} {}.\n", compared.size(), compared.size() == 1 ? "table" : "tables");
  if (!skipped.empty())
    text += fmt::format("Written since then, but too large to compare during the downtime: {}.\n",
                        printable(fmt::to_string(fmt::join(skipped, ", "))));
  return text;
}

}  // namespace sluice::app
