// SPDX-License-Identifier: Apache-2.0
#include "type_fit.hpp"

#include <algorithm>
#include <initializer_list>

#include <sluice/change/postgres_oids.hpp>

namespace sluice::postgres {
namespace {

int second_digits(int modifier) {
  return modifier < 0 ? 6 : modifier;
}

}  // namespace

bool rounds_silently(ModifiedType source, ModifiedType target) {
  const auto from = [&](std::initializer_list<Oid> types) { return std::ranges::count(types, source.type) > 0; };
  const bool loses_digits = from({oid::kTime, oid::kTimeTz, oid::kTimestamp, oid::kTimestampTz}) &&
                            second_digits(target.modifier) < second_digits(source.modifier);
  switch (target.type) {
    case oid::kNumeric:
      if (target.modifier < 0) return false;
      if (source.type != oid::kNumeric) return from({oid::kFloat4, oid::kFloat8}) || oid::numeric_scale(target.modifier) < 0;
      return source.modifier < 0 || oid::numeric_scale(target.modifier) < oid::numeric_scale(source.modifier);
    case oid::kFloat4:
      return from({oid::kFloat8, oid::kNumeric, oid::kInt4, oid::kInt8});
    case oid::kFloat8:
      return from({oid::kNumeric, oid::kInt8});
    case oid::kMoney:
      return from({oid::kNumeric, oid::kFloat4, oid::kFloat8});
    case oid::kDate:
      return from({oid::kTimestamp, oid::kTimestampTz});
    case oid::kTime:
      return from({oid::kTimeTz, oid::kTimestamp, oid::kTimestampTz}) || loses_digits;
    case oid::kTimeTz:
      return from({oid::kTimestamp, oid::kTimestampTz}) || loses_digits;
    case oid::kTimestamp:
    case oid::kTimestampTz:
      return loses_digits;
    case oid::kInterval:
      return source.type == oid::kInterval && target.modifier >= 0 && target.modifier != source.modifier;
    case oid::kChar:
    case oid::kName:
      return from({oid::kText, oid::kVarchar, oid::kBpchar});
    default:
      return false;
  }
}

}  // namespace sluice::postgres
