// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include <sluice/mirror/forwarding_target.hpp>
#include <sluice/values/misfit_report.hpp>

#include "typed_rows.hpp"

namespace sluice::mirror {

// Decodes the values for a target, and maintains its columns of originals. The rest of the engine sees only the events' columns and values.
class TypedTarget final : public ForwardingTarget {
 public:
  // `checks_originals` is the argument `checks` of restore_originals.
  TypedTarget(TableTarget& target, const Context& context, bool checks_originals = false)
      : ForwardingTarget(target), misfits_(context), checks_originals_(checks_originals) {}

  void alter(const Table& table, const ColumnChange& change) override;
  void publish(const Table& staging, bool redefines) override;
  void write(const Table& table, const RowOperation& operation) override;
  [[nodiscard]] bool write_block(const Table& table, const RowOperation& first, const BlockRows& rows) override;
  void flush() override;
  [[nodiscard]] RowPage read(const Table& table, const RowQuery& query) override;

  // The reports of the engine and of the target.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> take_all_reports();
  // Valid until the next call of another function.
  [[nodiscard]] const TypedTable& typed(const Table& table);

 private:
  void forget_definitions() override { tables_.clear(); }
  template <typename Call>
  void send(const Call& call);
  void add_originals(const Table& table, const std::string& column);
  // Returns a column that needs a column of originals and lacks it.
  [[nodiscard]] std::optional<std::string> decode(const TypedTable& found, const RowOperation& operation);

  values::MisfitReport misfits_;
  const bool checks_originals_;
  std::map<std::string, TypedTable> tables_;
  values::Decoder decoder_;
  TypedFields key_;
  TypedFields values_;
};

}  // namespace sluice::mirror
