// SPDX-License-Identifier: Apache-2.0
// A source table and its mirror, as the comparison sees them. docs/internals/mirror-verify.md describes the actions behind this interface.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/base/result.hpp"

namespace sluice::mirror {

enum class Side : std::uint8_t { kSource, kTarget };

// The values of the key columns as text. A table without a key uses its first columns, only to name a row in the report.
using Key = std::vector<std::optional<std::string>>;

// The number of rows in a set, and the sum of their hashes modulo 2^64.
struct Checksum {
  std::uint64_t count = 0;
  std::uint64_t sum = 0;

  void add(const Checksum& other) {
    count += other.count;
    sum += other.sum;
  }
  friend bool operator==(const Checksum&, const Checksum&) = default;
};

// One read of the rows that have one id.
struct RowState {
  Checksum content = {};
  std::uint64_t version = 0;  // changes with each write, even of the same values; 0 if the database has no row versions

  void add(const RowState& other) {
    content.add(other.content);
    version += other.version;
  }
  friend bool operator==(const RowState&, const RowState&) = default;
};

struct Row {
  std::uint64_t id = 0;  // the hash of the key, or of the whole row in a table without a key
  RowState state = {};
  Key key = {};
};

inline constexpr std::size_t kCellCount = 65'536;

// One bit for each cell. At level N, bits 16N to 16N + 15 of a row's id are the number of its cell.
using CellSet = std::vector<bool>;

struct Cell {
  std::uint16_t number = 0;
  Checksum checksum = {};
};

inline constexpr std::uint64_t kPageRowsMax = 500'000;

struct Scan {
  enum class Output : std::uint8_t { kChecksum, kCells, kRows };

  Output output = Output::kChecksum;
  Key after = {};                         // the previous page's `next`; empty starts at the beginning
  Key through = {};                       // the last key to read; empty reads to the end
  std::vector<CellSet> filters = {};      // filter N selects cells of level N; Output::kCells returns the first level without a filter
  std::vector<std::uint64_t> ids = {};    // if not empty, only these rows are selected
  std::uint64_t rows_max = kPageRowsMax;  // the connector may end the page earlier
};

struct Page {
  std::uint64_t scanned = 0;  // rows read, selected or not
  Checksum checksum = {};
  std::vector<Cell> cells = {};
  std::vector<Row> rows = {};
  Key next = {};  // empty after the last page
};

// The distinct contents that each key had on each side.
struct Samples {
  std::vector<std::vector<Checksum>> source;
  std::vector<std::vector<Checksum>> target;
};

class TablePair {
 public:
  virtual ~TablePair() = default;

  // Reads one page. The connector limits its size and duration.
  [[nodiscard]] virtual Result<Page> scan(Side side, const Scan& scan) = 0;
  // Returns one state for each key.
  [[nodiscard]] virtual Result<std::vector<RowState>> find(Side side, std::span<const Key> keys) = 0;
  // Returns once the target has every change that the source had committed at the time of the call.
  [[nodiscard]] virtual Result<void> catch_up() = 0;
  // Reads the keys repeatedly for `window`: at the source from now on, and at the target from the moment it has caught up with now.
  [[nodiscard]] virtual Result<Samples> sample(std::span<const Key> keys, std::chrono::milliseconds window) = 0;
};

// Calls `use`, which returns Result<bool>, with each page until it returns false.
template <typename Use>
[[nodiscard]] Result<void> for_each_page(TablePair& pair, Side side, Scan scan, Use use) {
  do {
    SLUICE_TRY(Page page, pair.scan(side, scan));
    scan.after = std::move(page.next);
    SLUICE_TRY(const bool more, use(page));
    if (!more) break;
  } while (!scan.after.empty());
  return {};
}

}  // namespace sluice::mirror
