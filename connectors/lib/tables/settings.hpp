// SPDX-License-Identifier: Apache-2.0
// The settings that decide how a sink creates and fills its tables, and the rules that follow from them.
#pragma once

#include <sluice/binding.hpp>
#include <sluice/change/declared_type.hpp>

#include "connectors/lib/tables/plan_rules.hpp"

namespace sluice::mirror {
struct MirrorOptions;
}  // namespace sluice::mirror

namespace sluice::tables {

// A sink's settings derive from this struct, and call bind_table_key for each key that the sink supports. Their constructor sets a default
// that differs, and the fixed value of a key that the sink lacks.
struct TableSettings {
  bool create_tables = false;
  bool native_types = false;
  bool infer_types = false;
  bool unsigned_integers = false;
  bool allow_rounding = false;
  bool allow_approximation = true;
  bool ignore_unknown_fields = false;
  bool apply_truncates = true;
  bool follow_migrations = false;
  bool keep_existing_rows = false;

  struct Key {
    const char* name;
    bool TableSettings::* member;
  };
  static constexpr Key kCreateTables{"create_tables", &TableSettings::create_tables};
  static constexpr Key kNativeTypes{"native_types", &TableSettings::native_types};
  static constexpr Key kInferTypes{"infer_types", &TableSettings::infer_types};
  static constexpr Key kUnsignedIntegers{"unsigned_integers", &TableSettings::unsigned_integers};
  static constexpr Key kAllowRounding{"allow_rounding", &TableSettings::allow_rounding};
  static constexpr Key kAllowApproximation{"allow_approximation", &TableSettings::allow_approximation};
  static constexpr Key kIgnoreUnknownFields{"ignore_unknown_fields", &TableSettings::ignore_unknown_fields};
  static constexpr Key kApplyTruncates{"apply_truncates", &TableSettings::apply_truncates};
  static constexpr Key kFollowMigrations{"follow_migrations", &TableSettings::follow_migrations};
  static constexpr Key kKeepExistingRows{"keep_existing_rows", &TableSettings::keep_existing_rows};
  static constexpr const char* kKeepExistingRowsDescription =
      "In a mirror, refuse a table whose target has rows that this sink has not written. Otherwise its first snapshot replaces them.";

  // The description says what the key does in this sink's destination.
  template <typename C>
  static void bind_table_key(Binding<C>& b, const Key& key, const char* description) {
    const C defaults{};
    b.template optional<bool>(key.name, key.member, defaults.*key.member, description);
  }

  // Whether a value that does not fit a column of the sink's choice is replaced, and its original is kept beside the column.
  [[nodiscard]] bool fits_values() const { return native_types && create_tables; }
  // Whether an upsert needs a key unless its row comes from a source's table. See upserts::KeylessRows.
  [[nodiscard]] bool requires_keys() const { return infer_types; }
  // The rule for a field that no source describes.
  [[nodiscard]] values::Inference inference() const { return {.finds_times = infer_types, .skips_nulls = infer_types}; }
  // These complete `own`, which has the destination's limits, and for the planner its choices before edition 3.
  [[nodiscard]] PlanRules plan_rules(PlanRules own) const;
  [[nodiscard]] mirror::MirrorOptions mirror_options(mirror::MirrorOptions own) const;
};

}  // namespace sluice::tables
