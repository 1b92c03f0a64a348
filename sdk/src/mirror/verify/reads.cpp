// SPDX-License-Identifier: Apache-2.0
#include "reads.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include <fmt/format.h>

#include <sluice/abi/actions.h>

#include <sluice/compare/arguments.hpp>
#include "row_hasher.hpp"

namespace sluice::compare {
namespace {

constexpr std::uint64_t kMillisecondNs = 1'000'000;
constexpr std::uint64_t kPageNs = 2000 * kMillisecondNs;
constexpr std::uint64_t kSlowPageNs = 30'000 * kMillisecondNs;
constexpr std::uint64_t kLatenciesPerPage = 10;
constexpr std::uint64_t kQuickStatementNs = 100 * kMillisecondNs;
constexpr std::uint64_t kSamplePauseNs = 2 * kMillisecondNs;
constexpr std::size_t kFirstStatementRows = 256;
constexpr std::size_t kStatementRowsMax = 16'384;
constexpr std::size_t kChunkRows = 10'000;
constexpr std::size_t kSparsePageRows = 500'000;  // if the response does not grow with the rows
constexpr std::size_t kPageBytes = 1 << 20;
constexpr std::size_t kResponseBytesMax = SLUICE_ACTION_RESULT_MAX_BYTES;
constexpr std::size_t kListedRowBytes = 72;
constexpr std::size_t kCells = 65'536;
constexpr std::size_t kLevelBits = 16;
constexpr std::size_t kFiltersMax = 3;
constexpr std::size_t kKeysMax = 2000;
constexpr std::uint32_t kSampleMsMax = 10'000;
constexpr std::size_t kSampledStatesMax = 100'000;

struct State {
  std::uint64_t count = 0;
  std::uint64_t sum = 0;
  std::uint64_t version = 0;

  void add(std::uint64_t hash, std::uint64_t row_version) {
    ++count;
    sum += hash;
    version += row_version;
  }
  friend auto operator<=>(const State&, const State&) = default;
};

std::size_t cell_of(std::uint64_t id, std::size_t level) {
  return (id >> (kLevelBits * level)) % kCells;
}

// One hexadecimal digit for four cells; the lowest bit is the first cell.
std::vector<bool> parse_filter(const std::string& digits) {
  if (digits.size() != kCells / 4) reject_request(fmt::format("a filter needs {} hexadecimal digits", kCells / 4));
  std::vector<bool> cells(kCells);
  for (std::size_t i = 0; i < digits.size(); ++i) {
    const std::size_t bits = std::string_view("0123456789abcdef").find(digits[i]);
    if (bits == std::string_view::npos) reject_request("a filter has a character that is not a hexadecimal digit");
    for (std::size_t bit = 0; bit < 4; ++bit) cells[(i * 4) + bit] = ((bits >> bit) & 1U) != 0;
  }
  return cells;
}

// Builds the response of one scan from the rows that it visits.
class PageBuilder {
 public:
  PageBuilder(const std::vector<Column>& columns, bool in_key_order, JsonValue arguments) : hasher_(columns), in_key_order_(in_key_order) {
    const std::string output = text_argument(arguments["output"], "output");
    if (output != "checksum" && output != "cells" && output != "rows") reject_request("`output` must be checksum, cells or rows");
    lists_rows_ = output == "rows";
    if (output == "cells") cells_.resize(kCells);
    for (const std::string& filter : texts_argument(arguments["filters"], "filters")) filters_.push_back(parse_filter(filter));
    if (filters_.size() > kFiltersMax) reject_request(fmt::format("`filters` takes at most {} filters", kFiltersMax));
    for (const JsonValue id : arguments["ids"]) ids_.insert(integer_argument<std::uint64_t>(id.text(), "ids"));
  }

  [[nodiscard]] bool is_sparse() const { return !cells_.empty() || !filters_.empty() || !ids_.empty(); }
  [[nodiscard]] std::size_t scanned() const { return scanned_; }
  [[nodiscard]] bool is_large() const { return listed_bytes_ >= kPageBytes; }
  [[nodiscard]] const Key& last_key() const { return hasher_.key(); }

  void add(const RowView& row) {
    if (is_large() && in_key_order_) return;  // the next page begins after the last key
    ++scanned_;
    hasher_.read(row);
    if (row.filtered_out) return;
    const std::uint64_t id = lists_rows_ || is_sparse() ? hasher_.id() : 0;
    if (!ids_.empty() && !ids_.contains(id)) return;
    for (std::size_t level = 0; level < filters_.size(); ++level) {
      if (!filters_[level][cell_of(id, level)]) return;
    }
    total_.add(hasher_.hash(), 0);
    if (!cells_.empty()) cells_[cell_of(id, filters_.size())].add(hasher_.hash(), 0);
    if (lists_rows_) list(id, row.version);
  }

  [[nodiscard]] std::string json(const Key& next) const {
    std::string out =
        fmt::format(R"({{"scanned":{},"count":{},"sum":{},"next":{},"cells":[)", scanned_, total_.count, total_.sum, key_json(next));
    const auto separator = [&] { return out.back() == '[' ? "" : ","; };
    for (std::size_t i = 0; i < cells_.size(); ++i) {
      if (cells_[i].count > 0) fmt::format_to(std::back_inserter(out), "{}[{},{},{}]", separator(), i, cells_[i].count, cells_[i].sum);
    }
    out.append(R"(],"rows":[)").append(keyed_rows_);
    for (const auto& [id, row] : keyless_rows_) append_row(id, row.state, row.label, out);
    return out.append("]}");
  }

 private:
  struct Duplicates {
    State state;
    std::string label;
  };

  static void append_row(std::uint64_t id, const State& state, std::string_view label, std::string& out) {
    const char* const separator = out.ends_with(']') ? "," : "";
    fmt::format_to(std::back_inserter(out), "{}[{},{},{},{},{}]", separator, id, state.count, state.sum, state.version, label);
  }

  void list(std::uint64_t id, std::uint64_t version) {
    if (!hasher_.key().empty()) {
      append_row(id, {.count = 1, .sum = hasher_.hash(), .version = version}, hasher_.label(), keyed_rows_);
      listed_bytes_ = keyed_rows_.size();
      return;
    }
    Duplicates& row = keyless_rows_[id];
    row.state.add(hasher_.hash(), version);
    if (row.state.count > 1) return;
    row.label = ids_.empty() ? "[]" : hasher_.label();  // only suspects need a name
    listed_bytes_ += kListedRowBytes + row.label.size();
    if (listed_bytes_ > kResponseBytesMax) reject_request("the scan selects too many rows for one response");
  }

  RowHasher hasher_;
  bool in_key_order_;
  bool lists_rows_ = false;
  std::vector<std::vector<bool>> filters_;
  std::unordered_set<std::uint64_t> ids_;
  std::size_t scanned_ = 0;
  State total_;
  std::vector<State> cells_;
  std::string keyed_rows_;
  std::unordered_map<std::uint64_t, Duplicates> keyless_rows_;
  std::size_t listed_bytes_ = 0;
};

// Sizes the statements of one page. Their rows may take as long as the fixed latency of a query, which smaller statements would only
// multiply. After the first slow statement, a read of one row measures that latency.
class StatementSizer {
 public:
  [[nodiscard]] std::size_t rows() const { return slow_ns_ ? 1 : rows_; }
  [[nodiscard]] std::uint64_t page_ns() const {
    return std::clamp(kLatenciesPerPage * slow_ns_.value_or(latency_ns_.value_or(0)), kPageNs, kSlowPageNs);
  }

  void note(std::uint64_t elapsed_ns) {
    if (slow_ns_) latency_ns_ = std::exchange(elapsed_ns, *slow_ns_);
    slow_ns_.reset();
    const std::uint64_t latency_ns = latency_ns_.value_or(0);
    if (elapsed_ns < latency_ns + std::max(latency_ns, kQuickStatementNs)) {
      rows_ = std::min(rows_ * 4, kStatementRowsMax);
    } else if (!latency_ns_) {
      slow_ns_ = elapsed_ns;
    }
  }

 private:
  std::size_t rows_ = kFirstStatementRows;
  std::optional<std::uint64_t> slow_ns_;  // of the statement before the measurement
  std::optional<std::uint64_t> latency_ns_;
};

Key key_argument(JsonValue value, std::string_view name, std::size_t size) {
  Key key = texts_argument(value, name);
  if (!key.empty() && key.size() != size) reject_request(fmt::format("`{}` needs {} values", name, size));
  return key;
}

}  // namespace

std::string scan_page(Table& table, const Context& context, JsonValue arguments) {
  const std::vector<Column> columns = select_columns(table, arguments);
  const std::size_t key_size = table.sorts_by_key() ? key_names(columns).size() : 0;
  PageBuilder page(columns, key_size > 0, arguments);
  Key cursor = key_size > 0 ? key_argument(arguments["after"], "after", key_size) : texts_argument(arguments["after"], "after");
  const Key through = key_argument(arguments["through"], "through", key_size);
  const JsonValue wanted = arguments["rows_max"];
  const bool may_be_long = page.is_sparse() || (wanted.exists() && arguments["output"].text() == "checksum");
  const std::size_t own_rows = may_be_long ? kSparsePageRows : kChunkRows;
  const std::size_t chunk_rows =
      wanted.exists() ? std::clamp<std::size_t>(integer_argument<std::size_t>(wanted.text(), "rows_max"), 1, own_rows) : own_rows;
  // A range was a whole chunk on the other side, and may have a few more rows here.
  const std::size_t rows_max = page.is_sparse() || through.empty() ? chunk_rows : 2 * chunk_rows;
  const RowVisitor visit = [&](const RowView& row) { page.add(row); };
  const std::uint64_t page_start = context.monotonic_ns();
  StatementSizer sizer;
  do {
    const std::uint64_t start = context.monotonic_ns();
    const std::size_t before = page.scanned();
    const std::size_t limit = std::min(sizer.rows(), rows_max - before);
    if (key_size == 0) {
      cursor = table.read_unordered(cursor, limit, visit);
    } else {
      table.read_in_key_order(cursor, through, limit, visit);
      const bool ended = (page.scanned() - before < limit && !page.is_large()) || page.last_key() == through;
      cursor = ended ? Key{} : page.last_key();
    }
    sizer.note(context.monotonic_ns() - start);
  } while (!cursor.empty() && page.scanned() < rows_max && !page.is_large() && context.monotonic_ns() - page_start < sizer.page_ns());
  return page.json(cursor);
}

std::string find_keys(Table& table, const Context& context, JsonValue arguments) {
  const std::vector<Column> columns = select_columns(table, arguments);
  std::vector<Key> keys;
  std::vector<std::uint64_t> ids;
  for (const JsonValue key : arguments["keys"]) {
    keys.push_back(key_argument(key, "keys", key_names(columns).size()));
    if (keys.back().empty() || keys.size() > kKeysMax)
      reject_request(fmt::format("`keys` takes up to {} keys that are not empty", kKeysMax));
    ids.push_back(RowHasher::id_of(keys.back()));
  }
  const JsonValue window = arguments["sample_ms"];
  const std::uint32_t sample_ms = window.exists() ? integer_argument<std::uint32_t>(window.text(), "sample_ms") : 0;
  const std::uint64_t deadline = context.monotonic_ns() + (std::min(sample_ms, kSampleMsMax) * kMillisecondNs);

  RowHasher hasher(columns);
  std::unordered_map<std::uint64_t, State> found;
  const RowVisitor visit = [&](const RowView& row) {
    if (row.filtered_out) return;
    hasher.read(row);
    found[hasher.id()].add(hasher.hash(), row.version);
  };
  std::vector<std::set<State>> states(ids.size());
  std::size_t total = 0;
  do {
    if (total > 0) context.wait_until_ns(context.monotonic_ns() + kSamplePauseNs);
    found.clear();
    if (!keys.empty() && !table.find_rows(keys, visit)) {
      // A key from the other side may be invalid for this side's type. No row has such a key.
      found.clear();
      std::erase_if(keys, [&](const Key& key) { return !table.find_rows({&key, 1}, visit); });
    }
    for (std::size_t i = 0; i < ids.size(); ++i) total += states[i].insert(found[ids[i]]).second ? 1U : 0U;
  } while (!keys.empty() && total < kSampledStatesMax && context.monotonic_ns() < deadline);

  std::string rows;
  for (const std::set<State>& seen : states) {
    std::string list;
    for (const State& state : seen) append_json_item(list, fmt::format("[{},{},{}]", state.count, state.sum, state.version));
    append_json_item(rows, '[' + list + ']');
  }
  return fmt::format(R"({{"states":[{}]}})", rows);
}

}  // namespace sluice::compare
