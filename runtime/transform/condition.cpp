// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/condition.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "runtime/transform/decimal.hpp"
#include "runtime/transform/json.hpp"
#include "runtime/transform/pattern.hpp"

namespace sluice::transform {
namespace {

// A missing field is tested as null.
using ValueTest = std::function<bool(const Value&)>;

// The operand's type decides how to compare. Parsers and headers yield strings, so "500" matches the number 500.
std::partial_ordering compare_with(const Value& value, const Value& operand) {
  if (value.is_container() || value.is(Kind::kNull)) return std::partial_ordering::unordered;
  if (!operand.is(Kind::kNumber)) return value.text() <=> operand.text();
  if (!is_json_number(value.text())) return std::partial_ordering::unordered;
  return Decimal::parse(value.text()) <=> Decimal::parse(operand.text());
}

void check_operand(Options& options, std::string_view key, const Value& operand) {
  if (operand.is_container() || operand.is(Kind::kNull)) {
    options.reject(key, fmt::format("\"{}\" compares with a string, number or boolean, not {}", key, describe(operand.kind())));
  }
}

std::vector<ValueTest> read_value_tests(Options& options) {
  std::vector<ValueTest> tests;
  const auto add = [&](std::string_view key, auto test) {
    const Value* const operand = options.find(key);
    if (operand == nullptr) return;
    check_operand(options, key, *operand);
    tests.emplace_back([test, operand](const Value& value) { return test(value, *operand); });
  };
  const auto equal = [](Value a, Value b) { return std::is_eq(compare_with(a, b)); };
  add("equals", equal);
  add("not_equals", std::not_fn(equal));
  add("greater_than", [](Value a, Value b) { return std::is_gt(compare_with(a, b)); });
  add("at_least", [](Value a, Value b) { return std::is_gteq(compare_with(a, b)); });
  add("less_than", [](Value a, Value b) { return std::is_lt(compare_with(a, b)); });
  add("at_most", [](Value a, Value b) { return std::is_lteq(compare_with(a, b)); });
  add("starts_with", [](Value a, Value b) { return a.text().starts_with(b.text()); });
  add("ends_with", [](Value a, Value b) { return a.text().ends_with(b.text()); });
  add("contains", [equal](Value a, Value b) {
    return a.text().contains(b.text()) || std::ranges::any_of(a.items(), [&](Value item) { return equal(item, b); });
  });
  if (const Value* const list = options.find("in")) {
    if (list->items().empty()) options.reject("in", "\"in\" must list at least one value");
    for (const Value& item : list->items()) check_operand(options, "in", item);
    tests.emplace_back([list, equal](Value value) { return std::ranges::any_of(list->items(), std::bind_front(equal, value)); });
  }
  if (options.find("matches") != nullptr) {
    tests.emplace_back([pattern = read_pattern(options, "matches")](Value value) {
      return !value.is_container() && !value.is(Kind::kNull) && RE2::PartialMatch(for_re2(value.text()), *pattern);
    });
  }
  if (options.find("exists") != nullptr) {
    tests.emplace_back([wanted = options.flag("exists")](Value value) { return value.is(Kind::kNull) != wanted; });
  }
  return tests;
}

}  // namespace

std::optional<Condition> Condition::read(Options& options, std::string_view key) {
  const Value* const table = options.find(key);
  if (table == nullptr) return std::nullopt;
  Condition condition;
  condition.test_ = condition.compile(*table, options.pointer(key), options);
  return condition;
}

Condition::Test Condition::compile_field(Options& options) {
  auto tests = read_value_tests(options);
  if (options.find("field") == nullptr && tests.empty()) return {};
  if (options.find("field") == nullptr) options.reject("field", R"(the key "field" is required)");
  Path path(options.text("field"), options, "field");
  if (tests.empty()) options.reject("equals", "the condition needs a test, such as equals, matches or exists");
  if (path.in_payload()) payload_paths_.push_back(path);
  return [path = std::move(path), tests = std::move(tests)](Event& event, Arena& arena) {
    const Value* const value = path.find(event, arena);
    return std::ranges::all_of(tests, [value](const ValueTest& test) { return test(value != nullptr ? *value : Value()); });
  };
}

Condition::Test Condition::compile_list(Options& options, std::string_view key) {
  const Value* const list = options.find(key);
  if (list == nullptr) return {};
  std::vector<Test> tests;
  for (const Value& item : list->items()) tests.push_back(compile(item, fmt::format("{}/{}", options.pointer(key), tests.size()), options));
  if (tests.empty()) options.reject(key, fmt::format("\"{}\" must list at least one condition", key));
  return [tests = std::move(tests), any = key == "any"](Event& event, Arena& arena) {
    const auto passes = [&](const Test& test) { return test(event, arena); };
    return any ? std::ranges::any_of(tests, passes) : std::ranges::all_of(tests, passes);
  };
}

Condition::Test Condition::compile(const Value& table, const std::string& pointer, Options& parent) {
  if (table.fields().empty()) parent.reject({pointer, R"(a condition is a table, such as { field = "level", equals = "error" })"});
  Options options(table, pointer);
  static const Keys kConditionKeys = [] {
    Keys keys;
    for (const char* name : {"equals", "not_equals", "greater_than", "at_least", "less_than", "at_most", "starts_with", "ends_with",
                             "contains", "in", "all", "any", "not"})
      keys.push_back(optional_key(name, KeyKind::kAny));
    keys.insert(keys.end(), {optional_key("field"), optional_key("matches"), optional_key("exists", KeyKind::kBool),
                             optional_key("tombstone", KeyKind::kBool)});
    return keys;
  }();
  options.declare(kConditionKeys);
  std::vector<Test> tests{compile_field(options), compile_list(options, "all"), compile_list(options, "any")};
  std::erase(tests, nullptr);
  if (const Value* const inner = options.find("not")) tests.emplace_back(std::not_fn(compile(*inner, options.pointer("not"), options)));
  if (options.find("tombstone") != nullptr) {
    tests_tombstone_ = true;
    tests.emplace_back([wanted = options.flag("tombstone")](Event& event, Arena&) { return event.tombstone == wanted; });
  }
  if (const auto finished = options.finish(); !finished) parent.reject(finished.error());
  return [tests = std::move(tests)](Event& event, Arena& arena) {
    return std::ranges::all_of(tests, [&](const Test& test) { return test(event, arena); });
  };
}

}  // namespace sluice::transform
