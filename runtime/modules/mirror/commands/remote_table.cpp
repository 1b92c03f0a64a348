// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/commands/remote_table.hpp"

#include <algorithm>
#include <array>
#include <future>

#include <fmt/format.h>

#include "core/base/bytes.hpp"
#include "core/base/checksum.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"

namespace sluice::app {

namespace json = boost::json;
using mirror::Side;

namespace {

constexpr std::size_t kRequestKeysMax = 1000;
constexpr std::size_t kRequestKeyBytesMax = 128 << 10;

json::array key_values(const mirror::Key& key) {
  json::array values;
  for (const auto& value : key) values.push_back(value ? json::value(*value) : json::value());
  return values;
}

mirror::Key parse_key_values(const json::array& values) {
  mirror::Key key;
  key.reserve(values.size());
  for (const json::value& value : values) key.push_back(value.is_null() ? std::nullopt : std::optional(json::value_to<std::string>(value)));
  return key;
}

std::string filter_digits(const mirror::CellSet& cells) {
  std::string digits;
  for (std::size_t i = 0; i < cells.size(); i += 4) {
    digits += "0123456789abcdef"[(cells[i] ? 1 : 0) + (cells[i + 1] ? 2 : 0) + (cells[i + 2] ? 4 : 0) + (cells[i + 3] ? 8 : 0)];
  }
  return digits;
}

mirror::Checksum parse_checksum(const json::value& count, const json::value& sum) {
  return {count.to_number<std::uint64_t>(), sum.to_number<std::uint64_t>()};
}

mirror::RowState parse_row_state(const json::value& row, std::size_t first) {
  return {parse_checksum(row.at(first), row.at(first + 1)), row.at(first + 2).to_number<std::uint64_t>()};
}

// A missing member must fail, because two empty responses would look equal.
template <typename Parse>
Result<std::invoke_result_t<Parse>> parse_strictly(std::string_view action, Parse parse) {
  try {
    return parse();
  } catch (const std::exception& error) {
    return fail(http::Errc::kProtocol, fmt::format("the response to action {} is not valid: {}", action, error.what()));
  }
}

mirror::Page parse_scan_page(const json::value& response) {
  mirror::Page page{.scanned = response.at("scanned").to_number<std::uint64_t>(),
                    .checksum = parse_checksum(response.at("count"), response.at("sum")),
                    .next = parse_key_values(response.at("next").as_array())};
  for (const json::value& cell : response.at("cells").as_array()) {
    page.cells.push_back({cell.at(0).to_number<std::uint16_t>(), parse_checksum(cell.at(1), cell.at(2))});
  }
  for (const json::value& row : response.at("rows").as_array()) {
    page.rows.push_back({row.at(0).to_number<std::uint64_t>(), parse_row_state(row, 1), parse_key_values(row.at(4).as_array())});
  }
  return page;
}

void append_contents(const std::vector<std::vector<mirror::RowState>>& states, std::vector<std::vector<mirror::Checksum>>& contents) {
  for (const auto& seen : states) {
    std::ranges::transform(seen, std::back_inserter(contents.emplace_back()), &mirror::RowState::content);
  }
}

Result<json::value> describe_captured(const RemoteMirror& mirror, MirroredTable table) {
  for (bool refreshed = false;; refreshed = true) {
    SLUICE_TRY(json::value described, mirror.act(Side::kSource, "compare_describe", table.arguments("key", json::value_from(table.key))));
    const CapturedColumns found = keep_captured_columns(table, described);
    if (found == CapturedColumns::kAll || (refreshed && found == CapturedColumns::kSome)) return described;
    if (refreshed) return fail(Error(mirror::Errc::kNotReady, "its definition is changing").with("hint", "Verify it again."));
    SLUICE_TRY(table, mirror.refresh(table));
  }
}

}  // namespace

CapturedColumns keep_captured_columns(const MirroredTable& table, json::value& described) {
  const json::array& all = array_field(described, "columns");
  json::array wanted;
  std::size_t captured = 0;
  for (const json::value& column : all) {
    const std::string name = raw_field(column, "name");
    if (std::ranges::count(table.columns, name) > 0) {
      ++captured;
      wanted.push_back(column);
    } else if (column.is_object() && table.excluded && std::ranges::count(*table.excluded, name) == 0) {
      wanted.emplace_back(column).get_object()["captured"] = false;
    }
  }
  if (captured != table.columns.size() || !described.is_object()) return CapturedColumns::kOutdated;
  const CapturedColumns found = captured == all.size() ? CapturedColumns::kAll : CapturedColumns::kSome;
  described.get_object()["columns"] = std::move(wanted);
  return found;
}

Result<mirror::Page> parse_scan_response(const json::value& response) {
  return parse_strictly("compare_scan", [&] { return parse_scan_page(response); });
}

Result<TablePlan> TablePlan::make(const RemoteMirror& mirror, const MirroredTable& table) {
  SLUICE_TRY(const auto source, describe_captured(mirror, table));
  SLUICE_TRY(const auto target, mirror.act(Side::kTarget, "compare_describe", table.arguments("columns", array_field(source, "columns"))));
  return of(source, target);
}

TablePlan TablePlan::of(const json::value& source, const json::value& target) {
  TablePlan plan{.target = raw_field(target, "name"),
                 .columns = array_field(target, "columns"),
                 .skipped_columns = array_field(target, "skipped_columns"),
                 .estimated_rows = number_or_zero(source, "rows"),
                 .shared = value_field(target, "shared") == true,
                 .unlogged_hint = raw_field(source, "unlogged_hint")};
  const bool has_key = std::ranges::any_of(plan.columns, [](const json::value& column) { return value_field(column, "key") == true; });
  for (const json::value& column : plan.columns) {
    if (!has_key || value_field(column, "key") == true) plan.key_names.push_back(raw_field(column, "name"));
  }
  const std::string order = raw_field(source, "order");
  if (has_key)
    plan.method = !order.empty() && order == raw_field(target, "order") ? mirror::Method::kKeyRanges : mirror::Method::kKeyHashes;
  return plan;
}

std::string TablePlan::digest() const {
  const std::string text = json::serialize(json::array{target, static_cast<int>(method), columns, skipped_columns});
  return fmt::format("{:016x}", xxh3_64(as_bytes(text)));
}

void ReadPace::count(Side side, Time start, std::uint64_t rows) {
  if (rate_ == 0) return;
  const std::chrono::duration<double> share(static_cast<double>(rows) / static_cast<double>(rate_));
  next_reads_.at(static_cast<std::size_t>(side)) = start + std::chrono::duration_cast<Time::duration>(share);
}

std::vector<std::span<const mirror::Key>> request_groups(std::span<const mirror::Key> keys) {
  std::vector<std::span<const mirror::Key>> groups;
  while (!keys.empty()) {
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < std::min(keys.size(), kRequestKeysMax) && bytes < kRequestKeyBytesMax; ++count) {
      bytes += json::serialize(key_values(keys[count])).size();
    }
    groups.push_back(keys.first(count));
    keys = keys.subspan(count);
  }
  return groups;
}

json::object named_key(const std::vector<std::string>& names, const mirror::Key& key) {
  const json::array values = key_values(key);
  json::object named;
  for (std::size_t i = 0; i < std::min(names.size(), values.size()); ++i) named[names[i]] = values[i];
  return named;
}

Result<mirror::Page> RemoteTable::scan(Side side, const mirror::Scan& scan) {
  constexpr auto kOutputs = std::to_array<std::string_view>({"checksum", "cells", "rows"});
  json::object request = table_.arguments("columns", plan_.columns);
  request["output"] = kOutputs.at(static_cast<std::size_t>(scan.output));
  request["after"] = key_values(scan.after);
  request["through"] = key_values(scan.through);
  request["ids"] = json::value_from(scan.ids);
  json::array& filters = request["filters"].emplace_array();
  for (const mirror::CellSet& cells : scan.filters) filters.emplace_back(filter_digits(cells));
  request["rows_max"] = pace_.limit(scan.rows_max);
  SLUICE_CHECK(mirror_.pause_until(pace_.next_read(side)));
  const auto start = std::chrono::steady_clock::now();
  SLUICE_TRY(const auto response, mirror_.act(side, "compare_scan", request));
  SLUICE_TRY(auto page, parse_scan_response(response));
  if (!page.next.empty() && page.next == scan.after) return fail(http::Errc::kProtocol, "the scan of the table does not advance");
  pace_.count(side, start, page.scanned);
  show_scan(side, scan, page);
  return page;
}

void RemoteTable::show_scan(Side side, const mirror::Scan& scan, const mirror::Page& page) {
  const bool by_ranges = plan_.method == mirror::Method::kKeyRanges;
  if (by_ranges && side == Side::kTarget) return;
  if (by_ranges && counted_after_ == scan.after) scanned_ -= last_scanned_;
  last_scanned_ = page.scanned;
  counted_after_ = scan.after;
  scanned_ = (scan.after.empty() ? 0 : scanned_) + page.scanned;
  const char* const again = scan.filters.empty() && scan.ids.empty() ? "" : " again";
  const std::string step = by_ranges ? "comparing" : fmt::format("reading the {}{}", side == Side::kSource ? "source" : "target", again);
  const std::string share = scanned_ < plan_.estimated_rows ? fmt::format(" ({}%)", scanned_ * 100 / plan_.estimated_rows) : "";
  progress_(fmt::format("{}, {} rows{}", step, scanned_, share));
}

Result<RemoteTable::States> RemoteTable::read_states(Side side, std::span<const mirror::Key> keys, std::chrono::milliseconds window) const {
  json::object request = table_.arguments("columns", plan_.columns);
  request["sample_ms"] = window.count();
  json::array& list = request["keys"].emplace_array();
  for (const mirror::Key& key : keys) list.push_back(key_values(key));
  SLUICE_TRY(const auto response, mirror_.act(side, "compare_find", request));
  return parse_strictly("compare_find", [&] {
    States states(keys.size());
    for (std::size_t i = 0; i < keys.size(); ++i) {
      const json::array& seen = response.at("states").at(i).as_array();
      for (std::size_t n = 0; n == 0 || n < seen.size(); ++n) states[i].push_back(parse_row_state(seen.at(n), 0));
    }
    return states;
  });
}

Result<std::vector<mirror::RowState>> RemoteTable::find(Side side, std::span<const mirror::Key> keys) {
  progress_(fmt::format("rechecking {} rows", keys.size()));
  std::vector<mirror::RowState> found;
  for (const auto group : request_groups(keys)) {
    SLUICE_TRY(const States states, read_states(side, group, {}));
    for (const auto& seen : states) found.push_back(seen.front());
  }
  return found;
}

Result<void> RemoteTable::catch_up() {
  progress_("waiting for the mirror to catch up");
  return mirror_.catch_up(table_, RemoteMirror::Snapshots::kFail);
}

Result<mirror::Samples> RemoteTable::sample(std::span<const mirror::Key> keys, std::chrono::milliseconds window) {
  mirror::Samples samples;
  for (const auto group : request_groups(keys)) {
    auto reading = std::async(std::launch::async, [&] { return read_states(Side::kSource, group, window); });
    SLUICE_CHECK(catch_up());
    SLUICE_TRY(const States target, read_states(Side::kTarget, group, window));
    SLUICE_TRY(const States source, reading.get());
    append_contents(source, samples.source);
    append_contents(target, samples.target);
  }
  return samples;
}

}  // namespace sluice::app
