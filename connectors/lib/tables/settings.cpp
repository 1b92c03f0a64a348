// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/tables/settings.hpp"

#include <sluice/mirror/mirror.hpp>

namespace sluice::tables {

PlanRules TableSettings::plan_rules(PlanRules own) const {
  own.may_add = create_tables;
  own.may_retype = own.may_retype && create_tables;
  own.adds_only_essentials = ignore_unknown_fields;
  own.native_types = native_types;
  own.guesses = own.guesses || infer_types;
  own.follows_values = own.follows_values || infer_types;
  own.inference = inference();
  return own;
}

mirror::MirrorOptions TableSettings::mirror_options(mirror::MirrorOptions own) const {
  own.apply_truncates = apply_truncates;
  own.create_tables = create_tables;
  own.follow_migrations = own.rename_tables = follow_migrations;
  own.native_types = native_types;
  own.keep_existing_rows = keep_existing_rows;
  return own;
}

}  // namespace sluice::tables
