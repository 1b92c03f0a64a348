// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/jq_worker/unchanged_reads.hpp"

#include <dlfcn.h>

#include <unordered_map>
#include <utility>

#include "runtime/transform/unchanged.hpp"

namespace sluice::jq_worker {
namespace {

// Global, because libjq's calls carry no context. The program has one thread.
struct RecordPlaceholders {
  Placeholders mode = Placeholders::kIgnore;
  std::unordered_map<const void*, jv> values{};  // the references keep the addresses from being reused
  bool read = false;
} placeholders;

bool is_watched(jv value) {
  if (placeholders.values.empty()) return false;
  const jv_kind kind = jv_get_kind(value);
  return (kind == JV_KIND_STRING || kind == JV_KIND_ARRAY || kind == JV_KIND_OBJECT) && placeholders.values.contains(value.u.ptr);
}

void note_read(jv value) {
  if (is_watched(value)) placeholders.read = true;
}

int size_of(jv value) {
  if (jv_get_kind(value) == JV_KIND_ARRAY) return jv_array_length(jv_copy(value));
  return jv_get_kind(value) == JV_KIND_OBJECT ? jv_object_length(jv_copy(value)) : 0;
}

// A recursive function of libjq calls itself directly, and so bypasses its wrapper.
void note_deep_read(jv value) {
  if (placeholders.values.empty()) return;
  note_read(value);
  if (jv_get_kind(value) == JV_KIND_ARRAY) {
    for (int i = 0, count = size_of(value); i < count; ++i) note_deep_read(Owned(jv_array_get(jv_copy(value), i)).get());
  } else if (jv_get_kind(value) == JV_KIND_OBJECT) {
    for (int i = jv_object_iter(value); jv_object_iter_valid(value, i) != 0; i = jv_object_iter_next(value, i))
      note_deep_read(Owned(jv_object_iter_value(value, i)).get());
  }
}

void note_comparison(jv left, jv right) {
  note_deep_read(left);
  note_deep_read(right);
}

template <typename Function>
Function* in_libjq(Function* /*wrapper*/, const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

}  // namespace

void reset_placeholders(Placeholders mode) {
  for (const auto& [address, value] : std::exchange(placeholders, {.mode = mode}).values) jv_free(value);
}

jv watch_if_placeholder(const transform::Value& value, jv converted) {
  if (placeholders.mode == Placeholders::kIgnore || !transform::is_unchanged(value)) return converted;
  if (placeholders.mode == Placeholders::kWatchAsArrays) converted = jv_array_append(jv_array(), converted);
  placeholders.values.emplace(converted.u.ptr, jv_copy(converted));
  return converted;
}

bool has_placeholders() {
  return !placeholders.values.empty();
}

bool take_placeholder_read() {
  return std::exchange(placeholders.read, false);
}

#define SLUICE_WRAP_READER(Type, name, parameters, arguments, reads)          \
  extern "C" [[gnu::visibility("default"), gnu::used]] Type name parameters { \
    static auto* const original = in_libjq(name, #name);                      \
    reads;                                                                    \
    return original arguments;                                                \
  }

SLUICE_WRAP_READER(const char*, jv_string_value, (jv text), (text), note_read(text))
SLUICE_WRAP_READER(int, jv_string_length_bytes, (jv text), (text), note_read(text))
SLUICE_WRAP_READER(jv, jv_string_concat, (jv text, jv tail), (text, tail), note_read(text))
SLUICE_WRAP_READER(int, jv_array_length, (jv array), (array), note_read(array))
SLUICE_WRAP_READER(int, jv_object_length, (jv object), (object), note_read(object))
SLUICE_WRAP_READER(int, jv_object_iter, (jv object), (object), note_read(object))
SLUICE_WRAP_READER(jv, jv_object_set, (jv object, jv key, jv value), (object, key, value), note_read(object); note_read(key))
SLUICE_WRAP_READER(jv, jv_get, (jv whole, jv key), (whole, key), note_read(whole); note_read(key))
SLUICE_WRAP_READER(jv, jv_has, (jv whole, jv key), (whole, key), note_read(whole); note_read(key))
SLUICE_WRAP_READER(int, jv_cmp, (jv left, jv right), (left, right), note_comparison(left, right))
SLUICE_WRAP_READER(int, jv_contains, (jv whole, jv part), (whole, part), note_comparison(whole, part))

#undef SLUICE_WRAP_READER

// An unchanged column is never null, so a comparison with null needs no value.
extern "C" [[gnu::visibility("default"), gnu::used]] int jv_equal(jv left, jv right) {
  static auto* const original = in_libjq(jv_equal, "jv_equal");
  if (!is_watched(left) && !is_watched(right)) {
    if (has_placeholders() && jv_get_kind(left) == jv_get_kind(right) && size_of(left) == size_of(right)) note_comparison(left, right);
    return original(left, right);
  }
  const Owned first(left);
  const Owned second(right);
  if (second.kind() == JV_KIND_STRING && second.text() == kPlaceholderQuestion) return 1;
  if (first.kind() != JV_KIND_NULL && second.kind() != JV_KIND_NULL) placeholders.read = true;
  return 0;
}

}  // namespace sluice::jq_worker
