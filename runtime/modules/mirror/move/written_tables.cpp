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
  json::array names;
  json::object followed;
  for (const MirroredTable& table : tables) {
    names.push_back(table.arguments());
    followed[table.label()] = true;
  }
  json::value counters = json::object();
  if (ends.into_postgres) {
    SLUICE_TRY(counters, ends.act(mirror::Side::kTarget, "move", {{"stage", "writes"}, {"tables", names}}));
  }
  counters.as_object()["followed"] = followed;
  counters.as_object()["events"] = events;
  return counters;
}

WrittenTables WrittenTables::between(const json::value& before, const json::value& now, const std::vector<MirroredTable>& tables) {
  WrittenTables written{.is_counted = value_field(before, "tables").is_object() && value_field(now, "tables").is_object()};
  const json::value& followed = value_field(before, "followed");  // null if release 0.4 made the comparison
  const std::uint64_t explained = (number_or_zero(now, "events") - number_or_zero(before, "events")) * kWritesPerEventMax;
  std::multimap<std::uint64_t, std::string> by_size;
  std::multimap<std::uint64_t, std::string> unchanged;
  for (const MirroredTable& table : tables) {
    const std::string label = table.label();
    const json::value& first = value_field(value_field(before, "tables"), label);
    const json::value& last = value_field(value_field(now, "tables"), label);
    const bool is_new = followed.is_object() && value_field(followed, label).is_null();
    const bool is_unexplained =
        first.is_null() || last.is_null() || number_or_zero(last, "writes") > number_or_zero(first, "writes") + explained;
    if (is_new || (written.is_counted && is_unexplained)) {
      written.compared.push_back(label);
    } else if (!written.is_counted) {
      written.skipped.push_back(label);
    } else if (value_field(first, "writes") != value_field(last, "writes") || value_field(first, "files") != value_field(last, "files")) {
      by_size.emplace(number_or_zero(last, "bytes"), label);
    } else {
      unchanged.emplace(number_or_zero(last, "bytes"), label);
    }
  }
  std::uint64_t total = 0;
  const auto compare_if_fits = [&](std::uint64_t bytes, const std::string& label) {
    if (total + bytes > kComparedAgainBytesMax) return false;
    total += bytes;
    written.compared.push_back(label);
    return true;
  };
  for (const auto& [bytes, label] : by_size) {
    if (!compare_if_fits(bytes, label)) written.skipped.push_back(label);
  }
  // An open session reports its writes some seconds late.
  for (const auto& [bytes, label] : unchanged) compare_if_fits(bytes, label);
  return written;
}

std::string WrittenTables::text() const {
  std::string text = is_counted ? "" : "They were not compared again, so any later change by another writer at the target is undetected.\n";
  if (!compared.empty())
    text += fmt::format("Found equal during the downtime: {} {}.\n", compared.size(), compared.size() == 1 ? "table" : "tables");
  if (is_counted && !skipped.empty())
    text += fmt::format("Written since the first comparison, but too large to compare during the downtime: {}.\n",
                        printable(fmt::to_string(fmt::join(skipped, ", "))));
  return text;
}

}  // namespace sluice::app
