// SPDX-License-Identifier: Apache-2.0
#include "type_fit.hpp"

#include <algorithm>
#include <initializer_list>

namespace sluice::postgres {
namespace {

// From pg_type.dat.
enum BuiltInType : Oid {
  kOidChar = 18,
  kOidName = 19,
  kOidInt8 = 20,
  kOidInt4 = 23,
  kOidText = 25,
  kOidFloat4 = 700,
  kOidFloat8 = 701,
  kOidMoney = 790,
  kOidBpchar = 1042,
  kOidVarchar = 1043,
  kOidDate = 1082,
  kOidTime = 1083,
  kOidTimestamp = 1114,
  kOidTimestampTz = 1184,
  kOidInterval = 1186,
  kOidTimeTz = 1266,
  kOidNumeric = 1700,
};

// The low 11 bits, after the 4 bytes of the length word, are a signed number.
int numeric_scale(int modifier) {
  return static_cast<int>((static_cast<unsigned>(modifier - 4) & 0x7FFU) ^ 1024U) - 1024;
}

int second_digits(int modifier) {
  return modifier < 0 ? 6 : modifier;
}

}  // namespace

bool rounds_silently(ModifiedType source, ModifiedType target) {
  const auto from = [&](std::initializer_list<Oid> types) { return std::ranges::count(types, source.type) > 0; };
  const bool loses_digits =
      from({kOidTime, kOidTimeTz, kOidTimestamp, kOidTimestampTz}) && second_digits(target.modifier) < second_digits(source.modifier);
  switch (target.type) {
    case kOidNumeric:
      if (target.modifier < 0) return false;
      if (source.type != kOidNumeric) return from({kOidFloat4, kOidFloat8}) || numeric_scale(target.modifier) < 0;
      return source.modifier < 0 || numeric_scale(target.modifier) < numeric_scale(source.modifier);
    case kOidFloat4:
      return from({kOidFloat8, kOidNumeric, kOidInt4, kOidInt8});
    case kOidFloat8:
      return from({kOidNumeric, kOidInt8});
    case kOidMoney:
      return from({kOidNumeric, kOidFloat4, kOidFloat8});
    case kOidDate:
      return from({kOidTimestamp, kOidTimestampTz});
    case kOidTime:
      return from({kOidTimeTz, kOidTimestamp, kOidTimestampTz}) || loses_digits;
    case kOidTimeTz:
      return from({kOidTimestamp, kOidTimestampTz}) || loses_digits;
    case kOidTimestamp:
    case kOidTimestampTz:
      return loses_digits;
    case kOidInterval:
      return source.type == kOidInterval && target.modifier >= 0 && target.modifier != source.modifier;
    case kOidChar:
    case kOidName:
      return from({kOidText, kOidVarchar, kOidBpchar});
    default:
      return false;
  }
}

}  // namespace sluice::postgres
