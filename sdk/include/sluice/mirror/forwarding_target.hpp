// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/mirror/table_target.hpp>

namespace sluice::mirror {

// The base of a target that wraps another. It passes on every call, and the other target's reports.
class ForwardingTarget : public TableTarget {
 public:
  // `target` must outlive this object.
  explicit ForwardingTarget(TableTarget& target) : target_(target) {}

  [[nodiscard]] Atomicity atomicity() const override { return target_.atomicity(); }
  [[nodiscard]] std::string name_of(const SourceName& source) override { return target_.name_of(source); }
  [[nodiscard]] std::string staging_name(const std::string& table) override { return target_.staging_name(table); }

  [[nodiscard]] std::optional<TableFacts> inspect(const std::string& table) override { return uncached().inspect(table); }
  void create(const Table& table) override { uncached().create(stored_table(table)); }
  void check_definition(const Table& table) override { uncached().check_definition(stored_table(table)); }
  void alter(const Table& table, const ColumnChange& change) override { uncached().alter(stored_table(table), change); }
  void rename(const Table& from, const std::string& to) override { uncached().rename(stored_table(from), to); }
  void publish(const Table& staging, bool redefines) override { uncached().publish(stored_table(staging), redefines); }
  void drop(const Table& staging) override { uncached().drop(stored_table(staging)); }
  [[nodiscard]] bool has_more_rows(const Table& table, std::uint64_t count) override {
    return target_.has_more_rows(stored_table(table), count);
  }
  [[nodiscard]] std::string remove(const Table& table) override { return uncached().remove(stored_table(table)); }

  // These four pass their arguments unchanged, so a wrapper that overrides stored_table must override them too.
  [[nodiscard]] std::vector<StoredColumn> stored_columns(const Table& table) override { return target_.stored_columns(table); }
  void write(const Table& table, const RowOperation& operation) override {
    with_reports([&] { target_.write(table, operation); });
  }
  [[nodiscard]] bool write_block(const Table& table, const RowOperation& first, const BlockRows& rows) override {
    return target_.write_block(table, first, rows);
  }
  [[nodiscard]] RowPage read(const Table& table, const RowQuery& query) override { return target_.read(table, query); }

  void flush() override {
    with_reports([&] { target_.flush(); });
  }
  [[nodiscard]] std::optional<std::string> read_state(const std::string& key) override { return uncached().read_state(key); }
  void write_state(const std::string& key, const std::optional<std::string>& value) override { uncached().write_state(key, value); }
  void begin() override { uncached().begin(); }
  void commit() override { target_.commit(); }
  void rollback() override { uncached().rollback(); }
  void sync() override {
    with_reports([&] { target_.sync(); });
  }
  [[nodiscard]] std::optional<Predecessor> predecessor(const Assignment& partition) override { return target_.predecessor(partition); }

 protected:
  // The table as the wrapped target knows it.
  [[nodiscard]] virtual Table stored_table(const Table& table) const { return table; }
  // Precedes each call that can change or reveal a definition. The state has the tables' layouts.
  virtual void forget_definitions() {}

  [[nodiscard]] TableTarget& wrapped() { return target_; }
  // The wrapped target, after forget_definitions.
  [[nodiscard]] TableTarget& uncached() {
    forget_definitions();
    return target_;
  }
  void collect_reports() {
    for (auto& [table, reason] : target_.take_reports()) report_incomplete(std::move(table), std::move(reason));
  }

 private:
  template <typename Call>
  void with_reports(const Call& call) {
    try {
      call();
    } catch (...) {
      collect_reports();
      throw;
    }
    collect_reports();
  }

  TableTarget& target_;
};

}  // namespace sluice::mirror
