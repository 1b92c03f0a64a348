// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include <sluice/values/misfit_report.hpp>

#include "typed_rows.hpp"

namespace sluice::mirror {

// Decodes the values for a target, and maintains its columns of originals. The rest of the engine sees only the events' columns and values.
class TypedTarget final : public TableTarget {
 public:
  // `checks_originals` is the argument `checks` of restore_originals.
  TypedTarget(TableTarget& target, const Context& context, bool checks_originals = false)
      : target_(target), misfits_(context), checks_originals_(checks_originals) {}

  [[nodiscard]] Atomicity atomicity() const override { return target_.atomicity(); }
  [[nodiscard]] std::string name_of(const SourceName& source) override { return target_.name_of(source); }
  [[nodiscard]] std::string staging_name(const std::string& table) override { return target_.staging_name(table); }
  [[nodiscard]] std::optional<TableFacts> inspect(const std::string& table) override { return uncached().inspect(table); }
  void create(const Table& table) override { uncached().create(table); }
  void check_definition(const Table& table) override { uncached().check_definition(table); }
  void alter(const Table& table, const ColumnChange& change) override;
  void rename(const Table& from, const std::string& to) override { uncached().rename(from, to); }
  void publish(const Table& staging, bool redefines) override;
  void drop(const Table& staging) override { uncached().drop(staging); }
  [[nodiscard]] bool has_more_rows(const Table& table, std::uint64_t count) override { return target_.has_more_rows(table, count); }
  [[nodiscard]] std::string remove(const Table& table) override { return uncached().remove(table); }

  void write(const Table& table, const RowOperation& operation) override;
  [[nodiscard]] bool write_block(const Table& table, const RowOperation& first, const BlockRows& rows) override;
  void flush() override;
  [[nodiscard]] RowPage read(const Table& table, const RowQuery& query) override;

  [[nodiscard]] std::optional<std::string> read_state(const std::string& key) override { return uncached().read_state(key); }
  void write_state(const std::string& key, const std::optional<std::string>& value) override { uncached().write_state(key, value); }
  void begin() override { uncached().begin(); }
  void commit() override { target_.commit(); }
  void rollback() override { uncached().rollback(); }
  void sync() override { target_.sync(); }
  [[nodiscard]] std::optional<Predecessor> predecessor(const Assignment& partition) override { return target_.predecessor(partition); }

  // The reports of the engine and of the target.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> take_all_reports();
  // Valid until the next call of another function.
  [[nodiscard]] const TypedTable& typed(const Table& table);

 private:
  // For a call that can change or reveal a definition. The state has the tables' layouts.
  [[nodiscard]] TableTarget& uncached();
  void collect_reports();
  template <typename Call>
  void send(const Call& call);
  void add_originals(const Table& table, const std::string& column);
  // Returns a column that needs a column of originals and lacks it.
  [[nodiscard]] std::optional<std::string> decode(const TypedTable& found, const RowOperation& operation);

  TableTarget& target_;
  values::MisfitReport misfits_;
  const bool checks_originals_;
  std::map<std::string, TypedTable> tables_;
  values::Decoder decoder_;
  TypedFields key_;
  TypedFields values_;
};

}  // namespace sluice::mirror
