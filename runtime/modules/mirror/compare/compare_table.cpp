// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/compare/compare_table.hpp"

#include <algorithm>
#include <unordered_map>
#include <utility>

namespace sluice::mirror {

namespace {

constexpr std::size_t kFilterLevels = 3;
constexpr std::size_t kSuspectsMax = 2000;
constexpr std::size_t kBatchesWithoutKey = 3;   // each costs several scans of the table
constexpr std::size_t kChunksPerBookmark = 60;  // under load, each bookmark costs a recheck
constexpr std::uint64_t kFirstChunkRows = 10'000;
constexpr std::uint64_t kListedRowsMax = 30'000;
// Below the first level, 32 bits of the id select a cell. More rows than this in one cell are duplicates, which are listed as one row.
constexpr std::uint64_t kDistinctRowsPerCell = 16;

using RowsById = std::unordered_map<std::uint64_t, Row>;

void add_rows(std::vector<Row>& rows, RowsById& by_id) {
  for (Row& row : rows) {
    const auto [entry, added] = by_id.try_emplace(row.id, Row{.id = row.id});
    entry->second.state.add(row.state);
    if (added) entry->second.key = std::move(row.key);
  }
}

// Collects suspects and rechecks them in batches.
class Suspects {
 public:
  Suspects(TablePair& pair, bool has_key, Comparison& result) : pair_(pair), has_key_(has_key), result_(result) {}

  [[nodiscard]] bool stopped() const { return stopped_; }
  [[nodiscard]] bool all_equal() const { return batch_.empty() && result_.findings.empty(); }

  Result<void> add(Row& row) {
    if (!has_key_ && batches_ == kBatchesWithoutKey) stop();
    if (stopped_) return {};
    batch_.push_back({.id = row.id, .key = std::move(row.key)});
    return batch_.size() < kSuspectsMax ? Result<void>() : flush();
  }

  Result<void> add_all(RowsById& rows) {
    for (auto& [id, row] : rows) SLUICE_CHECK(add(row));
    return {};
  }

  // Adds the row unless `source` has the same one, and removes its id from `source`.
  Result<void> match(Row& target, RowsById& source) {
    const auto found = source.find(target.id);
    const bool equal = found != source.end() && found->second.state.content == target.state.content;
    if (found != source.end()) source.erase(found);
    return equal ? Result<void>() : add(target);
  }

  Result<void> flush() {
    ++batches_;
    SLUICE_TRY(auto findings, recheck(pair_, has_key_, std::exchange(batch_, {})));
    for (Finding& finding : findings) {
      if (std::ranges::find(result_.findings, finding.id, &Finding::id) != result_.findings.end()) continue;
      if (result_.findings.size() == kFindingsMax) {
        stop();
        break;
      }
      result_.findings.push_back(std::move(finding));
    }
    return {};
  }

 private:
  void stop() {
    stopped_ = true;
    result_.complete = false;
  }

  TablePair& pair_;
  bool has_key_;
  Comparison& result_;
  std::vector<Suspect> batch_;
  std::size_t batches_ = 0;
  bool stopped_ = false;
};

Result<bool> target_range_has(TablePair& pair, const Key& after, const Page& source) {
  Checksum target;
  SLUICE_CHECK(for_each_page(pair, Side::kTarget, {.after = after, .through = source.next}, [&](const Page& page) -> Result<bool> {
    target.add(page.checksum);
    return target.count <= source.checksum.count;
  }));
  return target == source.checksum;
}

// Adds the rows that differ in the chunk's range. Returns whether there were any.
Result<bool> match_range(TablePair& pair, const Key& after, Page& chunk, Suspects& suspects) {
  RowsById source;
  add_rows(chunk.rows, source);
  Checksum target;
  const Scan range{.output = Scan::Output::kRows, .after = after, .through = chunk.next};
  const auto match_page = [&](Page& page) -> Result<bool> {
    target.add(page.checksum);
    for (Row& row : page.rows) SLUICE_CHECK(suspects.match(row, source));
    return !suspects.stopped();
  };
  SLUICE_CHECK(for_each_page(pair, Side::kTarget, range, match_page));
  SLUICE_CHECK(suspects.add_all(source));
  return target != chunk.checksum;
}

// The ranges cover every key under any sort order, and suspects are rechecked by key. Sides that sort differently therefore cost time, but
// cause no wrong result.
Result<void> compare_ranges(TablePair& pair, const Resumption& resumption, Suspects& suspects, Comparison& result) {
  Key after = resumption.after;
  result.rows = resumption.rows;
  std::size_t chunks = 0;
  // Each request costs a connection, so chunks grow while they are equal. Doubling bounds the rows that a difference makes it read again.
  std::uint64_t chunk_rows = kFirstChunkRows;
  bool differs = false;  // under load, most chunks do, so after one of them the checksum is skipped
  do {
    Page chunk;
    if (!differs) {
      SLUICE_TRY(chunk, pair.scan(Side::kSource, {.after = after, .rows_max = chunk_rows}));
      SLUICE_TRY(const bool equal, target_range_has(pair, after, chunk));
      differs = !equal;
      chunk_rows = equal ? std::min(2 * chunk_rows, kPageRowsMax) : kFirstChunkRows;
    }
    if (differs) {
      SLUICE_TRY(chunk, pair.scan(Side::kSource, {.output = Scan::Output::kRows, .after = after}));
      SLUICE_TRY(differs, match_range(pair, after, chunk, suspects));
    }
    result.rows += chunk.checksum.count;
    after = std::move(chunk.next);
    if (!resumption.save || after.empty()) continue;
    if (++chunks % kChunksPerBookmark == 0) SLUICE_CHECK(suspects.flush());
    if (suspects.all_equal()) resumption.save(after, result.rows);
  } while (!after.empty() && !suspects.stopped());
  return {};
}

Result<std::vector<Checksum>> read_cells(TablePair& pair, Side side, const std::vector<CellSet>& filters) {
  std::vector<Checksum> cells(kCellCount);
  SLUICE_CHECK(for_each_page(pair, side, {.output = Scan::Output::kCells, .filters = filters}, [&](const Page& page) -> Result<bool> {
    for (const Cell& cell : page.cells) cells[cell.number].add(cell.checksum);
    return true;
  }));
  return cells;
}

// Appends a filter for the cells that differ, and returns the number of rows that it selects.
Result<std::uint64_t> narrow(TablePair& pair, std::vector<CellSet>& filters, Comparison& result) {
  SLUICE_TRY(const auto source, read_cells(pair, Side::kSource, filters));
  SLUICE_CHECK(pair.catch_up());
  SLUICE_TRY(const auto target, read_cells(pair, Side::kTarget, filters));
  const bool first_level = filters.empty();
  std::size_t differing = 0;
  for (std::size_t i = 0; i < kCellCount; ++i) {
    if (source[i] != target[i]) ++differing;
    if (first_level) result.rows += source[i].count;
  }
  // If further levels cannot shrink the selection, a part of it still proves that the tables differ.
  const bool take_part = filters.size() + 1 == kFilterLevels || differing > kCellCount / 20 * 19;
  CellSet& selected = filters.emplace_back(kCellCount);
  std::uint64_t rows = 0;
  for (std::size_t i = 0; i < kCellCount; ++i) {
    if (source[i] == target[i]) continue;
    if (take_part && rows >= kListedRowsMax / 2) {
      result.complete = false;
      break;
    }
    selected[i] = true;
    const std::uint64_t count = std::max(source[i].count, target[i].count);
    rows += first_level ? count : std::min(count, kDistinctRowsPerCell);
  }
  return rows;
}

Result<RowsById> read_rows(TablePair& pair, Side side, const std::vector<CellSet>& filters) {
  RowsById rows;
  SLUICE_CHECK(for_each_page(pair, side, {.output = Scan::Output::kRows, .filters = filters}, [&](Page& page) -> Result<bool> {
    add_rows(page.rows, rows);
    return true;
  }));
  return rows;
}

// Each side is read in its own order. A pass keeps only the cells that differ, so it also drops most rows that were merely in flight.
Result<void> compare_hashes(TablePair& pair, Suspects& suspects, Comparison& result) {
  std::vector<CellSet> filters;
  std::uint64_t selected = 0;
  do {
    SLUICE_TRY(selected, narrow(pair, filters, result));
  } while (selected > kListedRowsMax && filters.size() < kFilterLevels);
  if (selected == 0) return {};
  SLUICE_TRY(RowsById source, read_rows(pair, Side::kSource, filters));
  SLUICE_CHECK(pair.catch_up());
  SLUICE_TRY(RowsById target, read_rows(pair, Side::kTarget, filters));
  for (auto& [id, row] : target) SLUICE_CHECK(suspects.match(row, source));
  return suspects.add_all(source);
}

}  // namespace

Result<Comparison> compare_table(TablePair& pair, Method method, const Resumption& resumption) {
  Comparison result;
  Suspects suspects(pair, method != Method::kRowHashes, result);
  SLUICE_CHECK(method == Method::kKeyRanges ? compare_ranges(pair, resumption, suspects, result) : compare_hashes(pair, suspects, result));
  SLUICE_CHECK(suspects.flush());
  // A table that was held or reloaded in the meantime makes this fail.
  SLUICE_CHECK(pair.catch_up());
  return result;
}

}  // namespace sluice::mirror
