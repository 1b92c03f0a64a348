// SPDX-License-Identifier: Apache-2.0
// A decoded value must be valid JSON, and decoding that again must change nothing.
#include <cstdint>
#include <cstdlib>

#include <sluice/outcome.hpp>
#include <sluice/values/decoder.hpp>
#include <sluice/values/notation.hpp>

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace values = sluice::values;
  static const values::Storage kColumns = values::Storage::of(sluice::parse_type(
      "struct<a:boolean,b:int16,c:int64,d:float,e:double,f:decimal(5,2),g:decimal,h:binary,i:json,j:uuid,k:date,l:time(3),m:timestamp(ns),"
      "n:timestamptz,o:list<string>,p:list<list<double>>,q:list<json>,r:map<date>,s:struct<a:list<int32>>>"));
  sluice::JsonDocument input;
  sluice::JsonValue field;
  try {
    field = input.parse({reinterpret_cast<const char*>(data), size});
  } catch (const sluice::RecordError&) {
    return 0;
  }
  values::Decoder decoder;
  values::Value value;
  sluice::JsonDocument stored;
  for (const values::Storage& storage : kColumns.children) {
    std::string first;
    std::string second;
    static_cast<void>(decoder.decode(field, storage, /*has_database_text=*/true, value));
    append_json(value, values::JsonStyle::kEvent, first);
    if (decoder.decode(stored.parse(first), storage, /*has_database_text=*/true, value) != values::Fit::kExact) std::abort();
    append_json(value, values::JsonStyle::kEvent, second);
    if (first != second) std::abort();
  }
  // An exact number gives its text back.
  using enum sluice::Notation::Kind;
  for (const auto kind : {kNumeral, kMoney, kInterval, kElapsed, kZonedTime, kBits, kLogPosition}) {
    const sluice::Notation notation{.kind = kind, .digits = static_cast<int>(size % 4)};
    const values::Storage storage{.kind = sluice::TypeKind::kDecimal, .precision = 22, .scale = 6, .notation = notation};
    const bool is_exact = decoder.decode(field, storage, /*has_database_text=*/true, value) == values::Fit::kExact;
    if (is_exact && !value.is_null() && values::in_notation(value.text, notation) != field.text()) std::abort();
  }
  const values::Storage key{.kind = sluice::TypeKind::kDecimal, .precision = 18, .scale = 12, .notation = values::kZonedKey};
  const bool is_key = decoder.decode(field, key, /*has_database_text=*/true, value) == values::Fit::kExact && !value.is_null();
  if (is_key && values::in_notation(value.text, key.notation) != field.text()) std::abort();
  return 0;
}
