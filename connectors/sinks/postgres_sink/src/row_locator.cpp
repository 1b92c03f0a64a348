// SPDX-License-Identifier: Apache-2.0
#include "row_locator.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <sluice/change/fingerprint.hpp>

#include "connectors/lib/postgres/private_table.hpp"

namespace sluice::postgres {
namespace {

constexpr std::size_t kScansPerFill = 16;
constexpr std::size_t kPatienceMax = 64;
constexpr std::size_t kChangesPerWait = 32;
constexpr std::uint64_t kLocatorIdleNs = 60'000'000'000;
constexpr std::uint64_t kLocatorAgeNs = 6 * 3'600'000'000'000;

}  // namespace

RowLocators::Locator* RowLocators::use(const TargetTable& table, const RowChange& change) {
  // Rules do not combine with the statement's WITH clause.
  if (!table.supports_copy()) return nullptr;
  cdc::Fingerprint shape;
  shape.add(table.sql_name());
  for (const Field& field : change.match) shape.add(field.name);
  Locator& locator = locators_[shape.value()];
  if (locator.is_forbidden) return nullptr;
  if (locator.name.empty()) locator.name = fmt::format("pg_temp.sluice_rows_{:x}", shape.value());
  last_use_ns_ = context_.monotonic_ns();
  if (!std::exchange(locator.is_checked, true)) {
    writer_.finish();
    locator.is_filled = !sql_.query("SELECT to_regclass($1)", {locator.name}).is_null(0, 0);
  }
  if (locator.is_filled && locator.changes % kChangesPerWait == 0) writer_.finish();
  if (locator.scans >= kScansPerFill * locator.patience) fill(locator, table, change);
  ++locator.changes;
  if (!locator.is_filled) ++locator.scans;
  return locator.is_filled ? &locator : nullptr;
}

void RowLocators::fill(Locator& locator, const TargetTable& table, const RowChange& change) {
  writer_.finish();
  locator.is_forbidden = !sql_.query("SELECT has_database_privilege(current_database(), 'TEMPORARY')").flag(0, 0);
  if (locator.is_forbidden) {
    locator.is_filled = false;
    return;
  }
  std::string texts;
  for (const Field& field : change.match) {
    if (const Column* const column = table.column(field.name)) append_item(texts, column->quoted + "::text");
  }
  if (first_fill_ns_ == 0) first_fill_ns_ = last_use_ns_;
  sql_.query("DROP TABLE IF EXISTS " + locator.name);
  create_private_table(
      sql_, locator.name,
      fmt::format("AS SELECT {1} AS hash, tableoid AS relation, ctid AS place FROM {2}; CREATE INDEX ON {0} (hash, relation, place)",
                  locator.name, row_hash(texts), table.own_rows()));
  // A locator does not help if most changes concern rows that are newer than it, as in a queue.
  const bool was_useless = locator.is_filled && locator.scans * 2 > locator.changes;
  locator.patience = was_useless ? std::min(locator.patience * 2, kPatienceMax) : 1;
  locator.is_filled = true;
  locator.changes = locator.scans = 0;
}

void RowLocators::forget() {
  if (first_fill_ns_ == 0) return;
  for (auto& [shape, locator] : locators_) locator.is_checked = false;
}

bool RowLocators::drop_unused() {
  if (first_fill_ns_ == 0) return false;
  const std::uint64_t now = context_.monotonic_ns();
  if (now < last_use_ns_ + kLocatorIdleNs && now < first_fill_ns_ + kLocatorAgeNs) return false;
  for (const auto& [shape, locator] : locators_) sql_.query("DROP TABLE IF EXISTS " + locator.name);
  locators_.clear();
  first_fill_ns_ = 0;
  return true;
}

}  // namespace sluice::postgres
