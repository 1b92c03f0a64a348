// SPDX-License-Identifier: Apache-2.0
// Proves that every value that is valid for the writer is valid for the reader. Three of Confluent's rules go beyond a proof:
// a property with a default may become required, a oneOf may gain a branch that overlaps another, and Connect's bytes may change type.
#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <bit>
#include <cmath>

#include "runtime/modules/registry/schemas/json_graph.hpp"
#include "runtime/modules/registry/schemas/proof.hpp"

namespace sluice::registry::schemas {
namespace {

struct JsonGoal {
  const JsonNode* reader = nullptr;
  const JsonNode* writer = nullptr;
};

std::string json_types_text(unsigned types) {
  constexpr auto kNames = std::to_array<std::string_view>({"null", "boolean", "integer", "number", "string", "array", "object"});
  if ((types & kJsonFraction) != 0) types &= ~kJsonInteger;
  std::vector<std::string_view> names;
  for (std::size_t i = 0; i < kNames.size(); ++i) {
    if ((types >> i & 1U) != 0) names.push_back(kNames[i]);
  }
  return fmt::format("{}", fmt::join(names, ", "));
}

class JsonProof final : public Proof<JsonGoal> {
 public:
  explicit JsonProof(bool trusts_defaults = true) : trusts_defaults_(trusts_defaults) { anything_.rules = &no_rules_; }

 private:
  using Form = JsonNode::Form;

  const JsonNode* or_anything(const JsonNode* node) const { return node != nullptr ? node : &anything_; }
  const JsonNode* find(const JsonNodes& nodes, std::string_view name) {
    spend(1 + name.size() / 64);
    const auto found = nodes.find(name);
    return found != nodes.end() ? found->second : nullptr;
  }
  void require_schema(const JsonNode* reader, const JsonNode* writer) {
    if (reader != nullptr) require({reader, or_anything(writer)});
  }

  void examine(const JsonGoal& goal) override {
    const JsonNode& reader = *goal.reader;
    const JsonNode& writer = *goal.writer;
    if (writer.types == 0) return;
    if (writer.form == Form::kAllOf && writer.parts.size() == 1) return require({&reader, writer.parts.front()});
    if (reader.form == Form::kAllOf) {
      for (const JsonNode* part : reader.parts) require({part, &writer});
    } else if (writer.form == Form::kAllOf) {
      examine_conjunction(reader, writer);
    } else if (writer.form != Form::kRules) {
      if (writer.form == Form::kAnyOf && writer.parts.size() > 1 && reader.form == Form::kOneOf && may_overlap(reader))
        object(reader, "COMBINED_TYPE_CHANGED", "a value of the writer's anyOf may match several branches of the reader's oneOf");
      for (const JsonNode* part : writer.parts) require({&reader, part});
    } else if (reader.form != Form::kRules) {
      examine_choice(reader, writer);
    } else {
      examine_rules(reader, writer);
    }
  }

  bool may_overlap(const JsonNode& choice) {
    spend(choice.parts.size());
    unsigned seen = 0;
    return std::ranges::any_of(choice.parts,
                               [&](const JsonNode* part) { return (std::exchange(seen, seen | part->types) & part->types) != 0; });
  }

  // It is enough that the reader accepts one part of the writer.
  void examine_conjunction(const JsonNode& reader, const JsonNode& writer) {
    if (reader.form == Form::kRules && is_unconstrained(*reader.rules) && (writer.types & ~reader.types) == 0) return;
    const JsonNode* counterpart = nullptr;
    for (const JsonNode* part : writer.parts) {
      if (holds({&reader, part})) return;
      if (part->form == reader.form && (counterpart == nullptr || part->step == reader.step)) counterpart = part;
    }
    for (const JsonNode* branch : reader.parts) {
      if (holds({branch, &writer})) return;
    }
    // The counterpart is known to fail, and gives the more precise reason.
    if (counterpart != nullptr) return require({&reader, counterpart});
    object(reader, "PRODUCT_TYPE_EXTENDED", "no part of the writer's schema implies this part of the reader's");
  }

  // Each type of the writer may match a different branch.
  void examine_choice(const JsonNode& reader, const JsonNode& writer) {
    const unsigned first = 1U << std::countr_zero(writer.types);
    if (first != writer.types) {
      require({&reader, narrowed(writer, first)});
      return require({&reader, narrowed(writer, writer.types & ~first)});
    }
    spend(reader.parts.size() / 8);
    std::vector<JsonGoal> candidates;
    for (const JsonNode* branch : reader.parts) {
      if ((branch->types & writer.types) != 0 || writer.rules->is_connect_bytes) candidates.push_back({branch, &writer});
    }
    // Branches mostly keep their order, so the search starts at the last match.
    std::size_t& start = last_match_[&reader];
    if (candidates.size() == 1) return require(candidates.front());
    for (std::size_t i = 0; i < candidates.size(); ++i) {
      const std::size_t index = (start + i) % candidates.size();
      if (!holds(candidates[index])) continue;
      start = index;
      return;
    }
    refute([&] {
      return fmt::format("SUM_TYPE_NARROWED: {}: no branch of the reader accepts every {} of the writer's {}", reader.path(),
                         json_types_text(writer.types), writer.path());
    });
  }

  const JsonNode* narrowed(const JsonNode& node, unsigned types) {
    const auto [found, is_new] = narrowed_.try_emplace({&node, types});
    if (is_new) found->second = {.types = types, .rules = node.rules, .parent = &node};
    return &found->second;
  }

  void examine_rules(const JsonNode& reader, const JsonNode& writer) {
    const JsonRules& read = *reader.rules;
    const JsonRules& written = *writer.rules;
    if (const unsigned lost = writer.types & ~reader.types; lost != 0) {
      if (read.is_connect_bytes && written.is_connect_bytes) return;
      return object(reader, lost == kJsonFraction ? "TYPE_NARROWED" : "TYPE_CHANGED", "the reader does not accept the writer's {}",
                    json_types_text(lost));
    }
    if (read.values) examine_values(reader, writer);
    examine_limits(reader, writer);
    spend((read.pattern.size() + read.opaque.size()) / 256);
    if ((writer.types & kJsonString) != 0 && !read.pattern.empty() && read.pattern != written.pattern)
      object(reader, written.pattern.empty() ? "PATTERN_ADDED" : "PATTERN_CHANGED", "the writer does not have the pattern {}",
             read.pattern);
    if (!read.opaque.empty() && read.opaque != written.opaque)
      object(reader, "REFERENCE_CHANGED", "the writer does not have {}", read.opaque);
    if ((writer.types & kJsonArray) != 0) examine_items(reader, writer);
    if ((writer.types & kJsonObject) != 0) {
      examine_required(reader, written);
      examine_properties(reader, written);
      examine_unevaluated(reader, writer, "unevaluatedProperties");
    }
    examine_conditions(reader, written);
  }

  void examine_values(const JsonNode& reader, const JsonNode& writer) {
    if (!writer.rules->values) {
      if (writer.types != kJsonNull) object(reader, "ENUM_ADDED", "only the reader has a list of values");
      return;
    }
    for (const auto& [text, type] : *writer.rules->values) {
      spend(1 + text.size() / 64);
      if ((type & writer.types) != 0 && !reader.rules->values->contains(text))
        return object(reader, "ENUM_ARRAY_NARROWED", "the reader lacks the value {}", text);
    }
  }

  void examine_limits(const JsonNode& reader, const JsonNode& writer) {
    for (const JsonLimit& limit : kJsonLimits) {
      const auto read = reader.rules->bounds.find(limit.keyword);
      if (read == reader.rules->bounds.end() || (writer.types & limit.types) == 0) continue;
      const bool is_upper = limit.keyword.starts_with("max");
      const auto written = writer.rules->bounds.find(limit.keyword);
      if (written == writer.rules->bounds.end()) {
        const long double implied = limit.keyword == "minContains" ? 1 : 0;
        if (is_upper || limit.keyword == "minimum" || read->second.value > implied)
          object(reader, fmt::format("{}_ADDED", limit.code), "only the reader has a {}", limit.keyword);
        continue;
      }
      const JsonBound& r = read->second;
      const JsonBound& w = written->second;
      if (r.value == w.value ? r.exclusive && !w.exclusive : (r.value < w.value) == is_upper) {
        object(reader, fmt::format("{}_{}", limit.code, is_upper ? "DECREASED" : "INCREASED"),
               "the reader's {} of {}{} is stricter than the writer's {}", limit.keyword, r.value, r.exclusive ? " (exclusive)" : "",
               w.value);
      }
    }
    if (!reader.rules->multiple_of || (writer.types & (kJsonInteger | kJsonFraction)) == 0) return;
    const long double factor = *reader.rules->multiple_of;
    const long double step = writer.rules->multiple_of.value_or((writer.types & kJsonFraction) == 0 ? 1 : 0);
    const long double ratio = step / factor;
    // Decimal fractions such as 0.1 are not exact.
    if (step != factor && !(ratio > 0.5L && std::abs(ratio - std::round(ratio)) <= ratio * 1e-18L))
      object(reader, "MULTIPLE_OF_CHANGED", "the writer's numbers need not be multiples of {}", factor);
  }

  void examine_items(const JsonNode& reader, const JsonNode& writer) {
    const JsonRules& read = *reader.rules;
    const JsonRules& written = *writer.rules;
    if (read.unique_items && !written.unique_items) object(reader, "UNIQUE_ITEMS_ADDED", "only the reader requires unique items");
    const auto item = [](const JsonRules& rules, std::size_t i) {
      return i < rules.first_items.size() ? rules.first_items[i] : rules.other_items;
    };
    for (std::size_t i = 0; i <= std::max(read.first_items.size(), written.first_items.size()); ++i) {
      spend(1);
      require_schema(item(read, i), item(written, i));
    }
    examine_unevaluated(reader, writer, "unevaluatedItems");
    const JsonNode* const contained = find(read.subschemas, "contains");
    if (contained == nullptr) return;
    const JsonNode* const was_contained = find(written.subschemas, "contains");
    const auto least = written.bounds.find("minContains");
    if (was_contained == nullptr || (least != written.bounds.end() && least->second.value < 1 && !read.bounds.contains("minContains")))
      return object(reader, "CONTAINS_ADDED", "only the reader requires a matching item");
    require({contained, was_contained});
    if (read.bounds.contains("maxContains")) require({was_contained, contained});
  }

  void examine_required(const JsonNode& reader, const JsonRules& written) {
    const JsonRules& read = *reader.rules;
    for (const std::string_view name : read.required) {
      const JsonNode* const property = find(read.properties, name);
      if (!written.required.contains(name) && (property == nullptr || !property->has_default || !trusts_defaults_))
        object(reader, "REQUIRED_ATTRIBUTE_ADDED", "only the reader requires the property '{}', and it has no default", name);
    }
    for (const auto& pair : read.dependent_required) {
      spend(1 + (pair.first.size() + pair.second.size()) / 64);
      if (!written.dependent_required.contains(pair) && !written.required.contains(pair.second))
        object(reader, "DEPENDENCY_ARRAY_EXTENDED", "only the reader requires the property '{}' with '{}'", pair.second, pair.first);
    }
    for (const auto& [name, schema] : read.dependent_schemas) require_schema(schema, find(written.dependent_schemas, name));
    require_schema(find(read.subschemas, "propertyNames"), find(written.subschemas, "propertyNames"));
  }

  // Empty if RE2 does not support the pattern.
  std::optional<bool> matches(std::string_view pattern, std::string_view name) {
    spend(1 + pattern.size() / 64);
    std::unique_ptr<RE2>& compiled = patterns_[pattern];
    if (!compiled) {
      spend(2000 + pattern.size());
      RE2::Options options(RE2::Quiet);
      options.set_max_mem(1 << 17);
      compiled = std::make_unique<RE2>(re2::StringPiece(pattern.data(), pattern.size()), options);
    }
    if (!compiled->ok()) return std::nullopt;
    spend(name.size() * static_cast<std::size_t>(compiled->ProgramSize()) / 64);
    return RE2::PartialMatch(re2::StringPiece(name.data(), name.size()), *compiled);
  }

  // The schemas that certainly apply to a property of the writer.
  std::vector<const JsonNode*> written_as(const JsonRules& written, std::string_view name) {
    std::vector<const JsonNode*> schemas;
    if (const JsonNode* const declared = find(written.properties, name)) schemas.push_back(declared);
    bool is_certain = true;
    for (const auto& [pattern, schema] : written.pattern_properties) {
      const std::optional<bool> match = matches(pattern, name);
      if (match.value_or(false)) schemas.push_back(schema);
      is_certain = is_certain && match.has_value();
    }
    if (schemas.empty()) schemas.push_back(is_certain ? or_anything(written.other_properties) : &anything_);
    return schemas;
  }

  void examine_property(const JsonNode& reader, const JsonRules& written, std::string_view name) {
    const JsonRules& read = *reader.rules;
    const std::vector<const JsonNode*> sources = written_as(written, name);
    const auto accept = [&](const JsonNode* schema) {
      std::vector<JsonGoal> candidates;
      candidates.reserve(sources.size());
      for (const JsonNode* source : sources) candidates.push_back({schema, source});
      if (!require_one(candidates)) require(candidates.front());
    };
    const JsonNode* const declared = find(read.properties, name);
    if (declared != nullptr && sources.front() == &anything_ && !holds({declared, &anything_})) {
      object(reader, "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
             "the reader constrains the property '{}', which may have any value in the writer because additionalProperties is not false",
             name);
    } else if (declared != nullptr) {
      accept(declared);
    }
    bool is_covered = declared != nullptr;
    for (const auto& [pattern, schema] : read.pattern_properties) {
      const std::optional<bool> match = matches(pattern, name);
      if (match.value_or(true) && !written.pattern_properties.contains(pattern)) accept(schema);
      is_covered = is_covered || match.value_or(false);
    }
    if (is_covered || read.other_properties == nullptr) return;
    if (read.other_properties->types != 0 || sources.front()->types == 0) return accept(read.other_properties);
    object(reader, "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", "the reader does not allow the writer's property '{}'", name);
  }

  void examine_properties(const JsonNode& reader, const JsonRules& written) {
    const JsonRules& read = *reader.rules;
    for (const auto& [name, schema] : read.properties) examine_property(reader, written, name);
    for (const auto& [name, schema] : written.properties) {
      if (find(read.properties, name) == nullptr) examine_property(reader, written, name);
    }
    for (const auto& [pattern, schema] : read.pattern_properties) {
      const JsonNode* const same = find(written.pattern_properties, pattern);
      require_schema(schema, same != nullptr ? same : written.other_properties);
      if (same != nullptr) continue;
      // A new pattern may match the same names as any of the writer's.
      for (const auto& [other_pattern, other] : written.pattern_properties) require({schema, other});
    }
    for (const auto& [pattern, schema] : written.pattern_properties) {
      if (find(read.pattern_properties, pattern) == nullptr) require_schema(read.other_properties, schema);
    }
    if (read.other_properties != nullptr && read.other_properties->types == 0 && or_anything(written.other_properties)->types != 0)
      return object(reader, "ADDITIONAL_PROPERTIES_REMOVED", "only the writer allows additional properties");
    require_schema(read.other_properties, written.other_properties);
  }

  // The keywords that evaluate properties or items, with their positions, in the whole schema that `node` is a part of.
  std::set<std::string> evaluated_by(const JsonNode& node) {
    const JsonNode* whole = &node;
    while (whole->step.empty() && whole->parent != nullptr) whole = whole->parent;
    std::set<std::string> keys;
    std::vector<std::pair<const JsonNode*, std::string>> todo{{whole, ""}};
    while (!todo.empty()) {
      const auto [next, place] = std::move(todo.back());
      todo.pop_back();
      const auto add = [&, &at = place](std::string_view kind, std::string_view name) {
        spend(4 + (at.size() + name.size()) / 16);
        return fmt::format("{} {} {}", at, kind, name);
      };
      // What an allOf or a $ref evaluates does not depend on the position.
      for (const JsonNode* part : applied_in_place(*next)) {
        spend(4 + place.size() / 16);
        todo.emplace_back(part, next->form == Form::kAllOf ? place : add("in", part->step));
      }
      if (next->rules == nullptr) continue;
      const JsonRules& rules = *next->rules;
      for (const auto& [name, schema] : rules.properties) keys.insert(add("property", name));
      for (const auto& [pattern, schema] : rules.pattern_properties) keys.insert(add("pattern", pattern));
      for (const auto& [name, schema] : rules.subschemas) keys.insert(add("keyword", name));
      for (std::size_t i = 0; i < rules.first_items.size(); ++i) keys.insert(add("item", std::to_string(i)));
      if (rules.other_properties != nullptr) keys.insert(add("other", "properties"));
      if (rules.other_items != nullptr) keys.insert(add("other", "items"));
    }
    return keys;
  }

  void examine_unevaluated(const JsonNode& reader, const JsonNode& writer, std::string_view keyword) {
    const JsonNode* const schema = find(reader.rules->subschemas, keyword);
    if (schema == nullptr || holds({schema, &anything_})) return;
    const JsonNode* const written = find(writer.rules->subschemas, keyword);
    if (written == nullptr || !std::ranges::includes(evaluated_by(reader), evaluated_by(writer)))
      return object(reader, "UNEVALUATED_NARROWED", "the reader's {} may apply to more than the writer's", keyword);
    require({schema, written});
  }

  // No default is filled in for `not` or `if`. A proof remembers its results, so these goals need their own.
  bool holds_without_defaults(const JsonGoal& goal) {
    if (!trusts_defaults_) return holds(goal);
    if (!without_defaults_) without_defaults_ = std::make_unique<JsonProof>(false);
    return without_defaults_->holds(goal);
  }

  void examine_conditions(const JsonNode& reader, const JsonRules& written) {
    const JsonNodes& read = reader.rules->subschemas;
    if (read.empty()) return;
    if (const JsonNode* const excluded = find(read, "not"); excluded != nullptr && excluded->types != 0) {
      const JsonNode* const was_excluded = find(written.subschemas, "not");
      if (was_excluded == nullptr || !holds_without_defaults({was_excluded, excluded}))
        object(reader, "NOT_TYPE_EXTENDED", "the reader's `not` may exclude more than the writer's");
    }
    const JsonNode* const condition = find(read, "if");
    if (condition == nullptr || (!read.contains("then") && !read.contains("else"))) return;
    const JsonNode* const same = find(written.subschemas, "if");
    if (same == nullptr || !holds_without_defaults({condition, same}) || !holds_without_defaults({same, condition}))
      return object(reader, "CONDITION_CHANGED", "the writer does not have the reader's `if`");
    for (const std::string_view branch : {"then", "else"}) require_schema(find(read, branch), find(written.subschemas, branch));
  }

  template <typename... Args>
  void object(const JsonNode& place, std::string_view code, std::string_view reason, const Args&... args) {
    refute([&] { return fmt::format("{}: {}: {}", code, place.path(), fmt::format(fmt::runtime(reason), args...)); });
  }

  bool trusts_defaults_;
  std::unique_ptr<JsonProof> without_defaults_;
  JsonRules no_rules_;
  JsonNode anything_;
  std::map<std::pair<const JsonNode*, unsigned>, JsonNode> narrowed_;
  std::map<const JsonNode*, std::size_t> last_match_;
  std::map<std::string_view, std::unique_ptr<RE2>> patterns_;
};

}  // namespace

std::vector<std::string> compare_json_schemas(const JsonNode& reader, const JsonNode& writer) {
  return JsonProof().objections({&reader, &writer});
}

}  // namespace sluice::registry::schemas
