// SPDX-License-Identifier: Apache-2.0
#include "codec/value/value.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <map>

#include "codec/value/decimal.hpp"
#include "core/base/parse_number.hpp"

namespace sluice::transform {
namespace {

constexpr std::size_t kArenaBlockBytes = 120U << 10;

template <typename T>
Value number_from(Arena& arena, T number) {
  std::array<char, 32> text{};
  return Value::number(arena.copy({text.data(), std::to_chars(text.data(), text.data() + text.size(), number).ptr}));
}

template <typename T>
std::optional<T> whole_number(const Value& value) {
  if (!value.is(Kind::kNumber)) return std::nullopt;
  if (const auto plain = parse_number<T>(value.text())) return plain;
  return parse_number<T>(Decimal::parse(value.text()).whole().value_or(""));
}

bool may_repeat_names(std::span<const Field> fields) {
  if (fields.size() > 64) return true;
  for (std::size_t i = 1; i < fields.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      if (same_name(fields[i].name, fields[j].name)) return true;
    }
  }
  return false;
}

}  // namespace

std::string_view Arena::copy(std::string_view text) {
  if (text.empty()) return "";
  auto* const start = static_cast<char*>(allocate(text.size()));
  text.copy(start, text.size());
  return {start, text.size()};
}

void Arena::grow(std::size_t bytes) {
  // reset() keeps the first block, so that one always has the standard size.
  if (blocks_.empty() && bytes > kArenaBlockBytes) grow(kArenaBlockBytes);
  const std::size_t size = std::max(bytes, kArenaBlockBytes);
  free_ = {blocks_.emplace_back(std::make_unique_for_overwrite<std::byte[]>(size)).get(), size};
}

void Arena::reset() {
  if (blocks_.empty()) return;
  blocks_.resize(1);
  free_ = {blocks_.front().get(), kArenaBlockBytes};
  used_ = 0;
}

std::string_view describe(Kind kind) {
  constexpr std::array<std::string_view, 7> kNames{"null", "a boolean", "a number", "a string", "binary data", "an array", "an object"};
  return kNames.at(static_cast<std::size_t>(kind));
}

Value Value::integer(Arena& arena, std::int64_t number) {
  return number_from(arena, number);
}

Value Value::unsigned_integer(Arena& arena, std::uint64_t number) {
  return number_from(arena, number);
}

Value Value::real(Arena& arena, double number) {
  if (std::isnan(number)) return string("NaN");
  if (std::isinf(number)) return string(number < 0 ? "-Infinity" : "Infinity");
  // to_chars would write 100000 as 1e+05.
  if (number != 0 && std::abs(number) <= 0x1p53 && number == std::trunc(number)) return integer(arena, static_cast<std::int64_t>(number));
  return number_from(arena, number);
}

std::optional<std::int64_t> Value::to_int64() const {
  return whole_number<std::int64_t>(*this);
}

std::optional<double> Value::to_double() const {
  return is(Kind::kNumber) ? parse_number<double>(text()) : std::nullopt;
}

Value* Value::find(std::string_view name) const {
  for (Field& field : fields()) {
    if (same_name(field.name, name)) return &field.value;
  }
  return nullptr;
}

template <typename T>
void Value::add(Arena& arena, const T& element) {
  auto* elements = static_cast<T*>(const_cast<void*>(data_));
  if (elements == nullptr || size_ == 1U << capacity_log2_) {
    capacity_log2_ = static_cast<std::uint8_t>(std::max(2, capacity_log2_ + 1));
    auto* const larger = static_cast<T*>(arena.allocate(sizeof(T) << capacity_log2_));
    if (elements != nullptr) std::uninitialized_copy_n(elements, size_, larger);
    data_ = elements = larger;
  }
  std::construct_at(elements + size_++, element);
}

void Value::push(Arena& arena, Value item) {
  add(arena, item);
}

void Value::append(Arena& arena, std::string_view name, Value value) {
  add(arena, Field{name, value});
}

void Value::set(Arena& arena, std::string_view name, Value value) {
  if (Value* const existing = find(name)) {
    *existing = value;
  } else {
    append(arena, name, value);
  }
}

void Value::erase(std::size_t index) {
  const auto close_gap = [index](auto elements) { std::ranges::copy(elements.subspan(index + 1), &elements[index]); };
  if (is(Kind::kArray)) {
    close_gap(items());
  } else {
    close_gap(fields());
  }
  --size_;
}

std::optional<std::string_view> Value::merge_duplicates() {
  const auto all = fields();
  if (!may_repeat_names(all)) return std::nullopt;
  std::optional<std::string_view> repeated;
  std::map<std::string_view, std::size_t> positions;
  for (const Field& field : all) {
    const auto [position, is_new] = positions.try_emplace(field.name, positions.size());
    if (!is_new) repeated = field.name;
    all[position->second] = field;
  }
  truncate(positions.size());
  return repeated;
}

Value Value::clone(Arena& arena) const {
  if (!is_container()) return *this;
  Value copy(kind_, {});
  copy.type_tag_ = type_tag_;
  for (const Value& item : items()) copy.push(arena, item.clone(arena));
  for (const Field& field : fields()) copy.append(arena, field.name, field.value.clone(arena));
  return copy;
}

}  // namespace sluice::transform
