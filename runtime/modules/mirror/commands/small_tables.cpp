// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/commands/small_tables.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"

namespace sluice::app {

namespace json = boost::json;
using mirror::Side;

namespace {

constexpr std::size_t kBatchTablesMax = 64;
constexpr std::size_t kBatchColumnsMax = 3000;  // the arguments of an action have a size limit
constexpr std::uint64_t kBatchRowsMax = 100'000;

// Takes the steps of TableVerifier for many tables at once. Each step drops the tables that do not pass it.
class SmallTables {
 public:
  SmallTables(const RemoteMirror& mirror, std::span<const MirroredTable> tables, ReadPace& pace, CompareWorkers& workers)
      : mirror_(mirror), pace_(pace), workers_(workers), rows_max_(pace.limit(kBatchRowsMax)) {
    for (const MirroredTable& table : tables) {
      if (!table.problem) entries_.push_back({.table = table});
    }
  }

  Result<std::map<std::string, TableReport>> find_equal() {
    SLUICE_CHECK(catch_up());
    run_step(Weight::kColumns, [this](Batch batch) { return describe(batch, /*is_repeated=*/false); });
    run_step(Weight::kRows, [this](Batch batch) { return compare_checksums(batch); });
    SLUICE_CHECK(catch_up());
    run_step(Weight::kColumns, [this](Batch batch) { return describe(batch, /*is_repeated=*/true); });
    std::map<std::string, TableReport> reports;
    for (Entry& entry : entries_) {
      const std::string label = entry.table.label();
      reports[label] = {.table = label, .plan = std::move(entry.plan), .comparison = {.rows = entry.checksum.count}};
    }
    return reports;
  }

 private:
  struct Entry {
    MirroredTable table;
    TablePlan plan = {};
    json::value description = {};    // of the source
    mirror::Checksum checksum = {};  // of the source
    bool is_dropped = false;
  };
  using Batch = std::span<Entry>;
  enum class Weight : std::uint8_t { kColumns, kRows };

  // Also refreshes the captured columns.
  Result<void> catch_up() {
    if (entries_.empty()) return {};
    std::vector<MirroredTable> tables(entries_.size());
    std::ranges::transform(entries_, tables.begin(), &Entry::table);
    SLUICE_TRY(tables, mirror_.catch_up_streaming(std::move(tables)));
    SLUICE_TRY(const auto captured, mirror_.captured_tables());
    for (Entry& entry : entries_) {
      const auto is_same = [&](const MirroredTable& other) { return other.name == entry.table.name && other.schema == entry.table.schema; };
      const auto now = std::ranges::find_if(captured, is_same);
      entry.is_dropped = now == captured.end() || std::ranges::none_of(tables, is_same);
      if (!entry.is_dropped) entry.table = *now;
    }
    std::erase_if(entries_, std::mem_fn(&Entry::is_dropped));
    return {};
  }

  std::vector<Batch> cut_batches(Weight weight) {
    std::vector<Batch> batches;
    for (Batch rest = entries_; !rest.empty();) {
      std::size_t count = 0;
      std::size_t columns = 0;
      for (std::uint64_t rows = 0; count < std::min(rest.size(), kBatchTablesMax); ++count) {
        columns += rest[count].table.columns.size();
        rows += weight == Weight::kRows ? rest[count].plan.estimated_rows : 0;
        if (count > 0 && (columns > kBatchColumnsMax || rows > rows_max_)) break;
      }
      batches.push_back(rest.first(count));
      rest = rest.subspan(count);
    }
    return batches;
  }

  void run_step(Weight weight, const std::function<Result<void>(Batch)>& step) {
    const std::vector<Batch> batches = cut_batches(weight);
    workers_.run(batches.size(), [&](std::size_t i, bool is_alone) {
      const Result<void> done = step(batches[i]);
      if (done) return true;
      if (!is_alone && may_be_overload(done.error())) return false;
      for (Entry& entry : batches[i]) entry.is_dropped = true;
      return true;
    });
    std::erase_if(entries_, std::mem_fn(&Entry::is_dropped));
  }

  // Runs the action for the remaining tables of the batch. A connector with an earlier SDK refuses it.
  Result<void> ask(Side side, std::string_view action, Batch batch, const std::function<json::object(const Entry&)>& request,
                   const std::function<bool(Entry&, const json::value&)>& accept) const {
    json::object arguments;
    json::array& requests = arguments["requests"].emplace_array();
    for (const Entry& entry : batch) {
      if (!entry.is_dropped) requests.push_back(request(entry));
    }
    if (requests.empty()) return {};
    SLUICE_TRY(const json::value result, mirror_.act(side, action, arguments));
    const json::array& responses = array_field(result, "responses");
    if (responses.size() != requests.size()) return fail(http::Errc::kProtocol, "the batch lacks responses");
    std::size_t next = 0;
    for (Entry& entry : batch) {
      if (entry.is_dropped) continue;
      // The result's own allocator is not thread-safe.
      const json::value response(responses[next++], json::storage_ptr());
      entry.is_dropped = !response.is_object() || !accept(entry, response);
    }
    return {};
  }

  Result<void> describe(Batch batch, bool is_repeated) const {
    const auto accept_source = [&](Entry& entry, const json::value& response) {
      entry.description = response;
      const CapturedColumns found = keep_captured_columns(entry.table, entry.description);
      // Without a list of excluded columns, a further column may be either excluded or newer than the connector's list.
      const bool is_current = found == CapturedColumns::kAll || (found == CapturedColumns::kSome && entry.table.excluded);
      return is_current && (is_repeated || number_or_zero(response, "rows") < rows_max_);
    };
    const auto accept_target = [&](Entry& entry, const json::value& response) {
      const TablePlan earlier = std::exchange(entry.plan, TablePlan::of(entry.description, response));
      return entry.plan.skipped_columns.empty() && (!is_repeated || entry.plan.digest() == earlier.digest());
    };
    const auto of_source = [](const Entry& entry) { return entry.table.arguments("key", json::value_from(entry.table.key)); };
    const auto of_target = [](const Entry& entry) { return entry.table.arguments("columns", array_field(entry.description, "columns")); };
    SLUICE_CHECK(ask(Side::kSource, "compare_describe", batch, of_source, accept_source));
    return ask(Side::kTarget, "compare_describe", batch, of_target, accept_target);
  }

  Result<void> compare_checksums(Batch batch) {
    const auto request = [this](const Entry& entry) {
      json::object arguments = entry.table.arguments("columns", entry.plan.columns);
      arguments["output"] = "checksum";
      arguments["rows_max"] = rows_max_;
      return arguments;
    };
    for (const Side side : {Side::kSource, Side::kTarget}) {
      std::uint64_t scanned = 0;
      const auto accept = [&](Entry& entry, const json::value& response) {
        const Result<mirror::Page> page = parse_scan_response(response);
        if (!page) return false;
        scanned += page->scanned;
        if (side == Side::kSource) entry.checksum = page->checksum;
        return page->next.empty() && page->checksum == entry.checksum;
      };
      SLUICE_CHECK(mirror_.pause_until(pace_.next_read(side)));
      const auto start = std::chrono::steady_clock::now();
      SLUICE_CHECK(ask(side, "compare_scan", batch, request, accept));
      pace_.count(side, start, scanned);
    }
    return {};
  }

  const RemoteMirror& mirror_;
  ReadPace& pace_;
  CompareWorkers& workers_;
  std::uint64_t rows_max_;  // of a table, and by the estimates also of a batch
  std::vector<Entry> entries_;
};

}  // namespace

std::map<std::string, TableReport> find_equal_small_tables(const RemoteMirror& mirror, std::span<const MirroredTable> tables,
                                                           ReadPace& pace, CompareWorkers& workers) {
  if (tables.size() < 2) return {};
  return SmallTables(mirror, tables, pace, workers).find_equal().value_or(std::map<std::string, TableReport>());
}

}  // namespace sluice::app
