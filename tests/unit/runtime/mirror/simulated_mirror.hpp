// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <random>
#include <string>

#include "runtime/modules/mirror/compare/compare_table.hpp"

namespace sluice::mirror {

// A table and its lagging mirror. The workload and the replication advance around every read.
class SimulatedMirror final : public TablePair {
 public:
  struct Stored {
    std::uint64_t value = 0;
    std::uint64_t version = 0;
    std::uint64_t untouched = 0;  // a column that updates leave alone
  };
  using Rows = std::map<std::uint64_t, Stored>;

  SimulatedMirror(Method method, std::uint64_t rows, std::uint64_t seed) : random(seed), method_(method) {
    for (std::uint64_t key = 1; key <= rows; ++key) source[key] = target[key] = {.value = key, .version = ++clock_};
  }

  void write(std::uint64_t key, std::optional<std::uint64_t> value) {
    apply(source, key, value);
    log_.emplace_back(key, value);
  }

  Result<Page> scan(Side side, const Scan& scan) override {
    step();
    const Rows& rows = side == Side::kSource ? source : target;
    Page page;
    std::map<std::uint16_t, Checksum> cells;
    const auto ids = sorted(scan.ids);
    auto row = scan.after.empty() ? rows.begin() : rows.upper_bound(number(scan.after));
    for (; row != rows.end() && (scan.through.empty() || row->first <= number(scan.through)); ++row) {
      if (page.scanned == page_rows) {
        page.next = text(std::prev(row)->first);
        break;
      }
      ++page.scanned;
      const RowState state = state_of(row->first, row->second);
      const std::uint64_t id = method_ == Method::kRowHashes ? state.content.sum : mix(row->first);
      bool selected = ids.empty() || std::ranges::binary_search(ids, id);
      for (std::size_t level = 0; level < scan.filters.size(); ++level) selected = selected && scan.filters[level][cell(id, level)];
      if (!selected) continue;
      page.checksum.add(state.content);
      if (scan.output == Scan::Output::kCells) cells[cell(id, scan.filters.size())].add(state.content);
      if (scan.output == Scan::Output::kRows)
        page.rows.push_back({id, state, text(method_ == Method::kRowHashes ? row->second.value : row->first)});
    }
    for (const auto& [index, checksum] : cells) page.cells.push_back({index, checksum});
    rows_read += page.scanned;
    rows_listed += page.rows.size();
    return page;
  }

  Result<std::vector<RowState>> find(Side side, std::span<const Key> keys) override {
    step();
    std::vector<RowState> states;
    states.reserve(keys.size());
    for (const Key& key : keys) states.push_back(look_up(side, key));
    return states;
  }

  Result<void> catch_up() override {
    const std::uint64_t goal = applied_ + log_.size();
    step();
    while (applied_ < goal) apply_oldest();
    return {};
  }

  Result<Samples> sample(std::span<const Key> keys, std::chrono::milliseconds window) override {
    Samples samples;
    samples.source.resize(keys.size());
    samples.target.resize(keys.size());
    SLUICE_CHECK(catch_up());
    for (std::int64_t read = 0; read < window.count() / 10; ++read) {
      for (std::size_t i = 0; i < keys.size(); ++i) {
        samples.source[i].push_back(look_up(Side::kSource, keys[i]).content);
        samples.target[i].push_back(look_up(Side::kTarget, keys[i]).content);
      }
      step();
    }
    return samples;
  }

  Rows source;
  Rows target;
  std::mt19937_64 random;
  std::function<void()> workload = [] {};
  std::uint64_t page_rows = 200;
  std::uint64_t rows_read = 0;
  std::uint64_t rows_listed = 0;

 private:
  static std::uint64_t mix(std::uint64_t x) {
    x = (x ^ (x >> 30U)) * 0xbf58476d1ce4e5b9U;
    x = (x ^ (x >> 27U)) * 0x94d049bb133111ebU;
    return x ^ (x >> 31U);
  }
  static std::uint16_t cell(std::uint64_t id, std::size_t level) { return static_cast<std::uint16_t>(id >> (16 * level)); }
  static std::uint64_t number(const Key& key) { return std::stoull(*key.at(0)); }
  static Key text(std::uint64_t value) { return {std::to_string(value)}; }
  static std::vector<std::uint64_t> sorted(std::vector<std::uint64_t> ids) {
    std::ranges::sort(ids);
    return ids;
  }

  [[nodiscard]] RowState state_of(std::uint64_t key, const Stored& row) const {
    const std::uint64_t hash = mix(mix(mix(method_ == Method::kRowHashes ? 1 : key) + row.value) + row.untouched);
    return {.content = {1, hash}, .version = row.version};
  }

  [[nodiscard]] RowState look_up(Side side, const Key& key) const {
    const Rows& rows = side == Side::kSource ? source : target;
    const auto found = rows.find(number(key));
    return found == rows.end() ? RowState{} : state_of(found->first, found->second);
  }

  void apply(Rows& rows, std::uint64_t key, std::optional<std::uint64_t> value) {
    if (!value) {
      rows.erase(key);
      return;
    }
    rows[key].value = *value;
    rows[key].version = ++clock_;
  }

  void apply_oldest() {
    apply(target, log_.front().first, log_.front().second);
    log_.pop_front();
    ++applied_;
  }

  // The mirror always stays at least one change behind.
  void step() {
    for (std::uint64_t writes = 1 + (random() % 4); writes > 0; --writes) workload();
    for (const std::size_t lag = 1 + (random() % 12); log_.size() > lag;) apply_oldest();
  }

  Method method_;
  std::deque<std::pair<std::uint64_t, std::optional<std::uint64_t>>> log_;
  std::uint64_t applied_ = 0;
  std::uint64_t clock_ = 0;
};

}  // namespace sluice::mirror
