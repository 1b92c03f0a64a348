// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/condition.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "runtime/transform/fields/comparison.hpp"
#include "runtime/transform/fields/line_spacing.hpp"
#include "runtime/transform/pattern.hpp"
#include "runtime/transform/unchanged.hpp"

namespace sluice::transform {
namespace {

// What a test reads. A missing field is tested as null.
struct Subject {
  Value value{};
  std::optional<std::string_view> line{};  // the payload as text, if the path is `.` and the payload was decoded from JSON
};
using ValueTest = std::function<Result<bool>(const Subject&, Arena&)>;
using TextTest = std::function<bool(std::string_view)>;

// Returns `decisive` as soon as one test gives it. Otherwise an error of one test is the result.
template <typename Tests, typename Run>
Result<bool> combine_tests(const Tests& tests, bool decisive, const Run& run) {
  Result<bool> combined = !decisive;
  for (const auto& test : tests) {
    Result<bool> result = run(test);
    if (result && *result == decisive) return decisive;
    if (!result && combined) combined = std::move(result);
  }
  return combined;
}

// An object is tested as JSON text, and an array item by item.
Result<bool> test_text(const TextTest& test, const Subject& subject, Arena& arena) {
  if (subject.line && test(*subject.line)) return true;
  if (subject.value.is(Kind::kArray))
    return combine_tests(subject.value.items(), true, [&](const Value& item) { return test_text(test, {item}, arena); });
  if (subject.line || subject.value.is(Kind::kNull)) return false;
  SLUICE_TRY(const auto text, to_text(subject.value, arena));
  return test(text);
}

void check_operand(Options& options, std::string_view key, const Value& operand) {
  if (operand.is_container() || operand.is(Kind::kNull)) {
    options.reject(key, fmt::format("\"{}\" compares with a string, number or boolean, not {}", key, describe(operand.kind())));
  }
}

const Value* read_operand(Options& options, std::string_view key) {
  const Value* const operand = options.find(key);
  if (operand != nullptr) check_operand(options, key, *operand);
  return operand;
}

void add_comparisons(Options& options, std::vector<ValueTest>& tests) {
  const auto add_equality = [&](std::span<const Value> constants, bool wanted) {
    tests.emplace_back([operands = std::vector<Operand>(constants.begin(), constants.end()), wanted](const Subject& subject, Arena&) {
      const Value value = subject.line ? Value::string(*subject.line) : subject.value;
      return std::ranges::any_of(operands, [&](const Operand& operand) { return operand.equals(value); }) == wanted;
    });
  };
  if (const Value* const constant = read_operand(options, "equals")) add_equality({constant, 1}, true);
  if (const Value* const constant = read_operand(options, "not_equals")) add_equality({constant, 1}, false);
  if (const Value* const list = options.find("in")) {
    if (list->items().empty()) options.reject("in", "\"in\" must list at least one value");
    for (const Value& item : list->items()) check_operand(options, "in", item);
    add_equality(list->items(), true);
  }
  const auto add_order = [&](std::string_view key, auto accepts) {
    const Value* const constant = read_operand(options, key);
    if (constant == nullptr) return;
    tests.emplace_back([operand = Operand(*constant), accepts](const Subject& subject, Arena&) -> Result<bool> {
      SLUICE_TRY(const auto order, operand.order(subject.value));
      return accepts(order);
    });
  };
  add_order("greater_than", [](std::partial_ordering order) { return std::is_gt(order); });
  add_order("at_least", [](std::partial_ordering order) { return std::is_gteq(order); });
  add_order("less_than", [](std::partial_ordering order) { return std::is_lt(order); });
  add_order("at_most", [](std::partial_ordering order) { return std::is_lteq(order); });
}

void add_text_tests(Options& options, std::vector<ValueTest>& tests) {
  const auto add = [&](TextTest test) { tests.emplace_back(std::bind_front(test_text, std::move(test))); };
  if (const Value* const part = read_operand(options, "starts_with"))
    add([part](std::string_view text) { return text.starts_with(part->text()); });
  if (const Value* const part = read_operand(options, "ends_with"))
    add([part](std::string_view text) { return text.ends_with(part->text()); });
  if (const Value* const part = read_operand(options, "contains")) {
    const TextTest has_part = [part](std::string_view text) { return text.contains(part->text()); };
    tests.emplace_back([part, has_part, operand = Operand(*part)](const Subject& subject, Arena& arena) -> Result<bool> {
      if (!subject.value.is(Kind::kArray)) return test_text(has_part, subject, arena);
      if (subject.line && part->is(Kind::kString) && has_part(*subject.line)) return true;
      return std::ranges::any_of(subject.value.items(), [&](const Value& item) { return operand.equals(item); });
    });
  }
  if (options.find("matches") != nullptr) {
    add([pattern = read_pattern(options, "matches")](std::string_view text) {
      std::string scratch;
      return RE2::PartialMatch(for_re2(matchable(text, scratch)), *pattern);
    });
  }
}

// True if the tests ask for the placeholder of an unchanged TOAST value.
bool names_placeholder(Options& options) {
  return std::ranges::any_of(std::array{"equals", "not_equals", "starts_with", "contains", "matches"},
                             [&](const char* key) { return options.text(key).contains("debezium") || is_unchanged(options.get(key)); });
}

struct FieldTest {
  Path path;
  std::vector<ValueTest> tests;
  bool reads_value;  // false if `exists` is the only test
  std::shared_ptr<const bool> accepts_unchanged;

  // Holds if all tests hold for one of the path's matches.
  Result<bool> operator()(Event& event, Arena& arena, const Condition::Unknown& unknown) const {
    if (unknown && unknown(path)) return fail(Errc::kDecode, fmt::format("the record lacks '{}'", path.text()));
    std::vector<Value> values;
    SLUICE_CHECK(path.read(event, arena, [&](Value& value) -> Result<void> {
      values.push_back(value);
      return {};
    }));
    if (values.empty()) values.emplace_back();
    auto holds = combine_tests(values, true, [&](const Value& value) { return test(value, event, arena); });
    if (holds || !holds.error().is(Errc::kDecode)) return holds;
    return fail(Errc::kDecode, fmt::format("cannot test '{}': {}", path.text(), holds.error().message()));
  }

  Result<bool> test(const Value& value, const Event& event, Arena& arena) const {
    if (reads_value && !*accepts_unchanged && is_unchanged(value)) return fail(Errc::kDecode, std::string(kUnchangedHint));
    Subject subject{value};
    if (reads_value && path.is_payload() && value.is_container()) {
      SLUICE_TRY(const auto line, event.payload_text(arena));
      subject.line = with_input_spacing(event, line, arena).value_or(line);
    }
    return combine_tests(tests, false, [&](const ValueTest& one) { return one(subject, arena); });
  }
};

}  // namespace

std::optional<Condition> Condition::read(Options& options, std::string_view key) {
  const Value* const table = options.find(key);
  if (table == nullptr) return std::nullopt;
  Condition condition;
  condition.test_ = condition.compile(*table, options.pointer(key), options);
  return condition;
}

Result<void> Condition::check_payload(Event& event, Arena& arena) const {
  for (const Path& path : payload_paths_) SLUICE_CHECK(path.check_payload(event, arena));
  return {};
}

Condition::Test Condition::compile_field(Options& options) {
  std::vector<ValueTest> tests;
  add_comparisons(options, tests);
  add_text_tests(options, tests);
  const bool reads_value = !tests.empty();
  if (options.find("exists") != nullptr) {
    tests.emplace_back(
        [wanted = options.flag("exists")](const Subject& subject, Arena&) { return subject.value.is(Kind::kNull) != wanted; });
  }
  if (options.find("field") == nullptr && tests.empty()) return {};
  if (options.find("field") == nullptr) options.reject("field", R"(the key "field" is required)");
  Path path(options.text("field"), options, "field", Path::Matches::kMany);
  if (tests.empty()) options.reject("equals", "the condition needs a test, such as equals, matches or exists");
  if (options.find("exists") != nullptr) path.allow_missing();
  if (path.in_payload()) payload_paths_.push_back(path);
  return FieldTest{std::move(path), std::move(tests), reads_value,
                   names_placeholder(options) ? std::make_shared<bool>(true) : accepts_unchanged_};
}

Condition::Test Condition::compile_list(Options& options, std::string_view key) {
  const Value* const list = options.find(key);
  if (list == nullptr) return {};
  std::vector<Test> tests;
  for (const Value& item : list->items()) tests.push_back(compile(item, fmt::format("{}/{}", options.pointer(key), tests.size()), options));
  if (tests.empty()) options.reject(key, fmt::format("\"{}\" must list at least one condition", key));
  return [tests = std::move(tests), any = key == "any"](Event& event, Arena& arena, const Unknown& unknown) {
    return combine_tests(tests, any, [&](const Test& test) { return test(event, arena, unknown); });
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
  if (const Value* const inner = options.find("not")) {
    tests.emplace_back(
        [test = compile(*inner, options.pointer("not"), options)](Event& event, Arena& arena, const Unknown& unknown) -> Result<bool> {
          SLUICE_TRY(const bool holds, test(event, arena, unknown));
          return !holds;
        });
  }
  if (options.find("tombstone") != nullptr) {
    tests_tombstone_ = true;
    tests.emplace_back([wanted = options.flag("tombstone")](Event& event, Arena&, const Unknown&) { return event.tombstone == wanted; });
  }
  if (const auto finished = options.finish(); !finished) parent.reject(finished.error());
  std::ranges::copy(options.watches(), std::back_inserter(parent.watches()));
  return [tests = std::move(tests)](Event& event, Arena& arena, const Unknown& unknown) {
    return combine_tests(tests, false, [&](const Test& test) { return test(event, arena, unknown); });
  };
}

}  // namespace sluice::transform
