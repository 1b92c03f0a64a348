// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/jq_worker/exact_numbers.hpp"

#include <fmt/format.h>

#include <cmath>
#include <cstdlib>
#include <cstring>

#include "codec/value/decimal.hpp"
#include "codec/value/json.hpp"
#include "runtime/transform/jq_worker/unchanged_reads.hpp"

namespace sluice::jq_worker {
namespace {

using transform::Decimal;
using transform::Kind;
using transform::Value;

// Global, because libjq's calls carry no context. The program has one thread.
struct RecordNumbers {
  transform::Arena arena{};
  std::vector<std::string_view> literals{};  // a jv's `size` is the index plus one
  bool running = false;
  bool read_rounded = false;
} numbers;

bool is_rounded(jv number) {
  const double value = number.u.number;
  if (std::isfinite(value) && std::abs(value) >= 0x1p53) return true;
  if (number.size == 0) return false;
  if (!std::isfinite(value)) return true;
  const std::string_view literal = numbers.literals.at(number.size - 1);
  if (literal.size() <= 15) return false;
  // A double that was printed in either usual way is that double.
  const Decimal written = Decimal::parse(literal);
  return written != Decimal::parse(fmt::format("{}", value)) && written != Decimal::parse(fmt::format("{:.17g}", value));
}

jv string_to_jv(std::string_view text) {
  return jv_string_sized(text.data(), static_cast<int>(text.size()));
}

Result<Value> number_from_jv(jv number) {
  if (number.size != 0) return Value::number(numbers.literals.at(number.size - 1));
  const double value = jv_number_value(number);
  if (!std::isfinite(value)) return fail(Errc::kDecode, "jq produced NaN or infinity, which JSON cannot hold");
  return Value::real(numbers.arena, value);
}

// libjq's parser accepts more than JSON, such as "007" and ".5".
jv parse_with_libjq(const char* text, int length) {
  const std::unique_ptr<jv_parser, decltype(&jv_parser_free)> parser(jv_parser_new(0), jv_parser_free);
  jv_parser_set_buf(parser.get(), text, length, 0);
  const Owned first(jv_parser_next(parser.get()));
  if (first.kind() != JV_KIND_INVALID) {
    const Owned second(jv_parser_next(parser.get()));
    if (second.kind() == JV_KIND_INVALID && jv_invalid_has_msg(second.copy()) == 0) return first.copy();
  } else if (jv_invalid_has_msg(first.copy()) != 0) {
    return first.copy();
  }
  return jv_invalid_with_msg(jv_string("Expected exactly one JSON value"));
}

}  // namespace

transform::Arena& begin_record() {
  numbers.arena.reset();
  numbers.literals.clear();
  numbers.running = true;
  numbers.read_rounded = false;
  return numbers.arena;
}

jv to_jv(const Value& value) {
  jv result = jv_null();
  switch (value.kind()) {
    case Kind::kNull:
      break;
    case Kind::kBool:
      return value.is_true() ? jv_true() : jv_false();
    case Kind::kString:
    case Kind::kBytes:
      return watch_if_placeholder(value, string_to_jv(value.text()));
    case Kind::kNumber:
      numbers.literals.push_back(value.text());
      result = jv_number(value.to_double().value_or(HUGE_VAL));
      result.size = static_cast<int>(numbers.literals.size());
      break;
    case Kind::kArray:
      result = jv_array_sized(static_cast<int>(value.items().size()));
      for (const Value& item : value.items()) result = jv_array_append(result, to_jv(item));
      break;
    case Kind::kObject:
      result = jv_object();
      for (const auto& field : value.fields()) result = jv_object_set(result, string_to_jv(field.name), to_jv(field.value));
      break;
  }
  return watch_if_placeholder(value, result);
}

Result<Value> from_jv(const Owned& value, std::size_t depth) {
  if (depth > transform::kDepthMax)
    return fail(Errc::kLimit, fmt::format("jq's output is nested more than {} levels deep", transform::kDepthMax));
  Value result;
  switch (value.kind()) {
    case JV_KIND_INVALID:
    case JV_KIND_NULL:
      break;
    case JV_KIND_FALSE:
    case JV_KIND_TRUE:
      return Value::boolean(value.kind() == JV_KIND_TRUE);
    case JV_KIND_NUMBER:
      return number_from_jv(value.get());
    case JV_KIND_STRING:
      return Value::string(value.text());
    case JV_KIND_ARRAY:
      result = Value::array();
      for (int i = 0, count = jv_array_length(value.copy()); i < count; ++i) {
        SLUICE_TRY(const Value item, from_jv(Owned(jv_array_get(value.copy(), i)), depth + 1));
        result.push(numbers.arena, item);
      }
      break;
    case JV_KIND_OBJECT:
      result = Value::object();
      for (int i = jv_object_iter(value.get()); jv_object_iter_valid(value.get(), i) != 0; i = jv_object_iter_next(value.get(), i)) {
        SLUICE_TRY(const Value item, from_jv(Owned(jv_object_iter_value(value.get(), i)), depth + 1));
        result.append(numbers.arena, Owned(jv_object_iter_key(value.get(), i)).text(), item);
      }
      break;
  }
  return result;
}

Result<void> check_exact() {
  if (!numbers.read_rounded) return {};
  return fail(Errc::kDecode,
              "jq would round a number that is 2^53 or larger or has too many digits; "
              "pass it through unchanged, or cast the field to a string before this step");
}

void end_records() {
  begin_record();
  numbers.running = false;
}

extern "C" [[gnu::visibility("default"), gnu::used]] double jv_number_value(jv number) {
  if (number.kind_flags == JV_KIND_NUMBER && is_rounded(number)) numbers.read_rounded = true;
  return number.u.number;
}

// Only libjq 1.7 calls this. Like the parser of 1.6, it accepts decimal notation, "nan" and "infinity".
extern "C" [[gnu::visibility("default"), gnu::used]] jv jv_number_with_literal(const char* text) {
  char* end = nullptr;
  const double value = std::strtod(text, &end);
  const bool only_for_c = std::strpbrk(text, "xX(\v\f") != nullptr;
  return end == text || *end != '\0' || only_for_c ? jv_invalid() : jv_number(value);
}

extern "C" [[gnu::visibility("default"), gnu::used]] jv jv_parse_sized(const char* text, int length) {
  if (numbers.running) {
    const auto value = transform::parse_json(numbers.arena.copy({text, static_cast<std::size_t>(length)}), numbers.arena);
    if (value) return to_jv(*value);
  }
  return parse_with_libjq(text, length);
}

}  // namespace sluice::jq_worker
