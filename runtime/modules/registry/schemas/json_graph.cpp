// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/registry/schemas/json_graph.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>

namespace sluice::registry::schemas {
namespace {

using format::member;
using JsonForm = JsonNode::Form;

constexpr std::size_t kJsonNodesMax = 200'000;

constexpr auto kJsonTypeNames = std::to_array<std::pair<std::string_view, unsigned>>({{"null", kJsonNull},
                                                                                      {"boolean", kJsonBoolean},
                                                                                      {"integer", kJsonInteger},
                                                                                      {"number", kJsonInteger | kJsonFraction},
                                                                                      {"string", kJsonString},
                                                                                      {"array", kJsonArray},
                                                                                      {"object", kJsonObject}});

// Exact for 64-bit integers, which a double is not.
long double json_number(const Value& value) {
  if (const std::optional<std::int64_t> whole = value.to_int64()) return static_cast<long double>(*whole);
  return std::strtold(std::string(value.text()).c_str(), nullptr);
}

unsigned json_type_of(const Value& value) {
  if (value.is(Kind::kNumber)) return std::trunc(json_number(value)) == json_number(value) ? kJsonInteger : kJsonFraction;
  if (value.is_container()) return value.is(Kind::kArray) ? kJsonArray : kJsonObject;
  if (value.is(Kind::kNull)) return kJsonNull;
  return value.is(Kind::kBool) ? kJsonBoolean : kJsonString;
}

}  // namespace

class JsonGraphBuilder {
 public:
  explicit JsonGraphBuilder(JsonGraph& graph) : graph_(graph) {}

  const JsonNode* build(const std::string& text, const std::vector<Dependency>& dependencies) {
    const JsonNode* const root = add_document("", text);
    const std::string root_base(scopes_.at(&documents_.front()).base);
    for (const Dependency& dependency : dependencies) {
      add_document(dependency.name, dependency.text);
      for (std::string address : {dependency.name, resolve_uri("", dependency.name), resolve_uri(root_base, dependency.name)})
        addresses_.try_emplace(std::move(address), &documents_.back());
    }
    // NOLINTNEXTLINE(modernize-loop-convert): linking can add references
    for (std::size_t i = 0; i < references_.size(); ++i) link(Reference(references_[i]));
    derive_types();
    return root;
  }

 private:
  struct Scope {
    std::string_view base;   // the URI that references are relative to
    bool is_modern = false;  // draft 2019-09 or later, where the keywords beside $ref apply
    JsonNode* node = nullptr;
  };
  struct Reference {
    JsonNode* node;
    std::string_view target;
    Scope scope;
  };

  [[noreturn]] static void reject(const Scope& scope, std::string_view keyword, std::string_view expected) {
    throw FormatError(fmt::format("{}: \"{}\" must be {}", scope.node->path(), keyword, expected));
  }

  // Null if the keyword is missing.
  static Value keyword(const Value& json, std::string_view name, Kind kind, const Scope& scope) {
    const Value value = member(json, name);
    if (!value.is(kind) && !value.is(Kind::kNull)) reject(scope, name, describe(kind));
    return value;
  }

  JsonNode& add_node(const JsonNode* parent, JsonForm form, std::string step = {}) {
    if (graph_.nodes_.size() >= kJsonNodesMax) throw FormatError(fmt::format("the schema has more than {} parts", kJsonNodesMax));
    JsonNode& node = graph_.nodes_.emplace_back();
    node.form = form;
    node.parent = parent;
    node.step = std::move(step);
    return node;
  }

  const JsonNode* add_document(const std::string& name, const std::string& text) {
    const Value& json = documents_.emplace_back(format::from_json(text, graph_.arena_));
    if (name.empty()) addresses_.try_emplace("", &json);
    return add_schema(json, {.base = keep_uri(name)}, name + "#");
  }

  std::string_view keep_uri(std::string_view uri) {
    if (uri.size() > kQualifiedNameBytesMax)
      throw FormatError(fmt::format("a URI is longer than the limit of {} bytes", kQualifiedNameBytesMax));
    return graph_.arena_.copy(uri);
  }

  // `scope` is that of the containing schema.
  JsonNode* add_schema(const Value& json, Scope scope, std::string step) {
    if (const auto known = scopes_.find(&json); known != scopes_.end()) return known->second.node;
    JsonNode& node = add_node(scope.node, JsonForm::kAllOf, std::move(step));
    scope.node = &node;
    if (!json.is(Kind::kObject) && !json.is(Kind::kBool)) throw FormatError(node.path() + ": a schema must be an object or a boolean");
    enter(json, scope);
    scopes_.emplace(&json, scope);
    node.has_default = json.find("default") != nullptr;
    for (const std::string_view name : {"definitions", "$defs"}) {
      for (const transform::Field& field : member(json, name).fields()) {
        if (field.value.is(Kind::kObject)) add_schema(field.value, scope, fmt::format("/{}/{}", name, field.name));
      }
    }
    if (const Value target = keyword(json, "$ref", Kind::kString, scope); target.is(Kind::kString)) {
      references_.push_back({&node, target.text(), scope});
      if (!scope.is_modern) return &node;
    }
    add_combinations(json, scope);
    add_rules(json, scope);
    return &node;
  }

  void enter(const Value& json, Scope& scope) {
    const std::string_view draft = member(json, "$schema").text();
    if (!draft.empty()) scope.is_modern = draft.contains("/draft/20");
    const Value id = member(json, json.find("$id") != nullptr ? "$id" : "id");
    const std::string_view address = id.is(Kind::kString) ? id.text().substr(0, id.text().find('#')) : "";
    if (!address.empty()) {
      scope.base = keep_uri(resolve_uri(scope.base, address));
      addresses_.try_emplace(std::string(scope.base), &json);
    }
    const std::string_view old_anchor = id.text().contains('#') ? id.text().substr(id.text().find('#') + 1) : "";
    for (const std::string_view anchor : {old_anchor, member(json, "$anchor").text(), member(json, "$dynamicAnchor").text()}) {
      if (!anchor.empty()) addresses_.try_emplace(fmt::format("{}#{}", scope.base, anchor), &json);
    }
  }

  const JsonNode* child(const Value& json, std::string_view name, const Scope& scope) {
    const Value* const value = json.find(name);
    return value != nullptr && !value->is(Kind::kNull) ? add_schema(*value, scope, fmt::format("/{}", name)) : nullptr;
  }

  std::vector<const JsonNode*> child_list(const Value& json, std::string_view name, const Scope& scope) {
    std::vector<const JsonNode*> list;
    for (const Value& item : keyword(json, name, Kind::kArray, scope).items())
      list.push_back(add_schema(item, scope, fmt::format("/{}/{}", name, list.size())));
    return list;
  }

  JsonNodes child_map(const Value& json, std::string_view name, const Scope& scope) {
    JsonNodes map;
    for (const transform::Field& field : keyword(json, name, Kind::kObject, scope).fields())
      map.emplace(field.name, add_schema(field.value, scope, fmt::format("/{}/{}", name, field.name)));
    return map;
  }

  void add_combinations(const Value& json, const Scope& scope) {
    scope.node->parts = child_list(json, "allOf", scope);
    for (const std::string_view name : {"anyOf", "oneOf"}) {
      if (member(json, name).is(Kind::kNull)) continue;
      JsonNode& choice = add_node(scope.node, name == "anyOf" ? JsonForm::kAnyOf : JsonForm::kOneOf);
      choice.parts = child_list(json, name, scope);
      scope.node->parts.push_back(&choice);
    }
  }

  void add_rules(const Value& json, const Scope& scope) {
    JsonRules& rules = graph_.rules_.emplace_back();
    unsigned types = json.is(Kind::kBool) && !json.is_true() ? 0 : declared_types(json, scope);
    types &= read_values(json, scope, rules);
    read_limits(json, scope, rules);
    read_properties(json, scope, rules);
    read_items(json, scope, rules);
    read_subschemas(json, scope, rules);
    const bool is_alone = scope.node->parts.empty() && json.find("$ref") == nullptr;
    if (!is_alone && types == kJsonAnyType && is_unconstrained(rules)) return;
    JsonNode& node = is_alone ? *scope.node : add_node(scope.node, JsonForm::kRules);
    node.form = JsonForm::kRules;
    node.types = types;
    node.rules = &rules;
    if (!is_alone) scope.node->parts.push_back(&node);
  }

  static unsigned declared_types(const Value& json, const Scope& scope) {
    Value type = member(json, "type");
    if (type.is(Kind::kNull)) return kJsonAnyType;
    unsigned types = 0;
    for (const Value& name : type.is(Kind::kArray) ? type.items() : std::span(&type, 1)) {
      const auto* const known = std::ranges::find(kJsonTypeNames, name.text(), &std::pair<std::string_view, unsigned>::first);
      if (known == kJsonTypeNames.end()) reject(scope, "type", "null, boolean, integer, number, string, array or object");
      types |= known->second;
    }
    return types;
  }

  // Returns the types of the values.
  unsigned read_values(const Value& json, const Scope& scope, JsonRules& rules) {
    const auto canonical = [&](const Value& value) {
      if (const std::optional<std::int64_t> whole = value.to_int64()) return std::to_string(*whole);
      const Value copy = value.clone(graph_.arena_);
      sort_json_keys(copy);
      return format::to_json(copy);
    };
    if (const Value list = keyword(json, "enum", Kind::kArray, scope); list.is(Kind::kArray)) {
      rules.values.emplace();
      for (const Value& value : list.items()) rules.values->emplace(canonical(value), json_type_of(value));
    }
    if (const Value* const only = json.find("const")) {
      const bool is_possible = !rules.values || rules.values->contains(canonical(*only));
      rules.values.emplace();
      if (is_possible) rules.values->emplace(canonical(*only), json_type_of(*only));
    }
    if (!rules.values) return kJsonAnyType;
    unsigned types = 0;
    for (const auto& [text, type] : *rules.values) types |= type;
    return types;
  }

  static void read_limits(const Value& json, const Scope& scope, JsonRules& rules) {
    for (const JsonLimit& limit : kJsonLimits) {
      if (const Value value = keyword(json, limit.keyword, Kind::kNumber, scope); value.is(Kind::kNumber))
        rules.bounds[limit.keyword] = {.value = json_number(value)};
    }
    for (const bool is_upper : {false, true}) {
      const std::string_view name = is_upper ? "exclusiveMaximum" : "exclusiveMinimum";
      const std::string_view inclusive = is_upper ? "maximum" : "minimum";
      const auto bound = rules.bounds.find(inclusive);
      if (const Value flag = member(json, name); flag.is(Kind::kBool)) {  // draft 4
        if (bound != rules.bounds.end()) bound->second.exclusive = flag.is_true();
      } else if (const Value value = keyword(json, name, Kind::kNumber, scope); value.is(Kind::kNumber)) {
        const long double number = json_number(value);
        if (bound == rules.bounds.end() || (is_upper ? number <= bound->second.value : number >= bound->second.value))
          rules.bounds[inclusive] = {.value = number, .exclusive = true};
      }
    }
    if (const Value factor = keyword(json, "multipleOf", Kind::kNumber, scope); factor.is(Kind::kNumber)) {
      rules.multiple_of = json_number(factor);
      if (*rules.multiple_of <= 0) reject(scope, "multipleOf", "greater than 0");
    }
    rules.pattern = keyword(json, "pattern", Kind::kString, scope).text();
    rules.unique_items = keyword(json, "uniqueItems", Kind::kBool, scope).is_true();
    rules.is_connect_bytes = member(json, "connect.type").text() == "bytes";
  }

  void read_properties(const Value& json, const Scope& scope, JsonRules& rules) {
    rules.properties = child_map(json, "properties", scope);
    rules.pattern_properties = child_map(json, "patternProperties", scope);
    rules.other_properties = child(json, "additionalProperties", scope);
    for (const Value& name : keyword(json, "required", Kind::kArray, scope).items()) {
      if (!name.is(Kind::kString)) reject(scope, "required", "an array of strings");
      rules.required.insert(name.text());
    }
    for (const std::string_view name : {"dependencies", "dependentRequired", "dependentSchemas"}) {
      for (const transform::Field& field : keyword(json, name, Kind::kObject, scope).fields()) {
        if (field.name.size() > kQualifiedNameBytesMax) reject(scope, name, "keyed by names of at most 1024 bytes");
        for (const Value& needed : field.value.items()) rules.dependent_required.emplace(field.name, needed.text());
        if (!field.value.is(Kind::kArray))
          rules.dependent_schemas[field.name] = add_schema(field.value, scope, fmt::format("/{}/{}", name, field.name));
      }
    }
  }

  void read_items(const Value& json, const Scope& scope, JsonRules& rules) {
    const bool is_old_tuple = member(json, "items").is(Kind::kArray);
    rules.other_items = child(json, is_old_tuple ? "additionalItems" : "items", scope);
    // Before draft 2020-12, prefixItems is no keyword, and `items` beside it applies to every item.
    if (is_old_tuple || scope.is_modern || rules.other_items == nullptr || member(json, "items").is(Kind::kBool))
      rules.first_items = child_list(json, is_old_tuple ? "items" : "prefixItems", scope);
  }

  void read_subschemas(const Value& json, const Scope& scope, JsonRules& rules) {
    for (const std::string_view name : {"not", "if", "then", "else", "contains", "propertyNames"}) {
      if (const JsonNode* const schema = child(json, name, scope)) rules.subschemas.emplace(name, schema);
    }
    for (const std::string_view name : {"$dynamicRef", "$recursiveRef"}) {
      if (json.find(name) != nullptr) rules.opaque += fmt::format("{} {} ", name, member(json, name).text());
    }
    const bool is_combined = !scope.node->parts.empty() || json.find("$ref") != nullptr || !rules.opaque.empty() ||
                             rules.subschemas.contains("if") || rules.subschemas.contains("contains") || !rules.dependent_schemas.empty();
    for (const auto& [name, others] : {std::pair<std::string_view, const JsonNode**>("unevaluatedProperties", &rules.other_properties),
                                       std::pair<std::string_view, const JsonNode**>("unevaluatedItems", &rules.other_items)}) {
      const JsonNode* const schema = child(json, name, scope);
      if (schema == nullptr || *others != nullptr) continue;
      if (is_combined) {
        rules.subschemas.emplace(name, schema);
      } else {
        *others = schema;
      }
    }
  }

  // Value::find() is linear, and a schema may have thousands of definitions.
  const Value* step_into(const Value& container, const std::string& key) {
    const auto [index, is_new] = indexes_.try_emplace(&container);
    if (is_new) {
      for (const transform::Field& field : container.fields()) index->second.emplace(field.name, &field.value);
      for (const Value& item : container.items()) index->second.emplace(std::to_string(index->second.size()), &item);
    }
    const auto found = index->second.find(key);
    return found != index->second.end() ? found->second : nullptr;
  }

  const Value* at_address(const std::string& address) const {
    const auto found = addresses_.find(address);
    return found != addresses_.end() ? found->second : nullptr;
  }

  void link(const Reference& reference) {
    const std::size_t hash = std::min(reference.target.find('#'), reference.target.size());
    const std::string written(reference.target.substr(0, hash));
    const std::string_view fragment = reference.target.substr(std::min(hash + 1, reference.target.size()));
    const std::string address = resolve_uri(reference.scope.base, written);
    const Value* target = at_address(address);
    if (target == nullptr && !written.empty()) target = at_address(written);
    if (target == nullptr && (address.starts_with("http://json-schema.org/") || address.starts_with("https://json-schema.org/"))) {
      JsonNode& node = add_node(reference.node, JsonForm::kRules);
      node.rules = &graph_.rules_.emplace_back(JsonRules{.opaque = fmt::format("$ref {}#{}", address, fragment)});
      return reference.node->parts.push_back(&node);
    }
    Scope scope = target != nullptr ? scopes_.at(target) : reference.scope;
    if (target != nullptr && !fragment.empty()) {
      const Value* const anchored = at_address(fmt::format("{}#{}", scope.base, fragment));
      target = fragment.starts_with('/') ? follow(target, fragment) : nullptr;
      // Generators give every subschema an $id, and still mean the whole document by "#/definitions/...".
      if (target == nullptr && written.empty() && fragment.starts_with('/')) target = follow(document_of(*reference.node), fragment);
      if (target == nullptr) target = anchored;
    }
    if (target == nullptr) {
      throw FormatError(fmt::format("{}: the $ref \"{}\" leads nowhere; define it, or register it as a reference", reference.node->path(),
                                    reference.target));
    }
    scope.node = nullptr;
    const JsonNode* const node = add_schema(*target, scope, std::string(reference.target));
    reference.node->parts.push_back(node);
  }

  const Value* follow(const Value* from, std::string_view pointer) {
    for (const std::string& key : split_json_pointer(pointer)) from = from != nullptr ? step_into(*from, key) : nullptr;
    return from;
  }

  const Value* document_of(const JsonNode& node) const {
    const JsonNode* top = &node;
    while (top->parent != nullptr) top = top->parent;
    const auto found = std::ranges::find(documents_, top, [&](const Value& document) { return scopes_.at(&document).node; });
    return found != documents_.end() ? &*found : nullptr;
  }

  // Visits each schema after those that apply to the same value. A cycle among them would make validation endless.
  void derive_types() {
    std::map<const JsonNode*, std::vector<JsonNode*>> users;
    std::map<const JsonNode*, std::size_t> waiting;
    std::vector<JsonNode*> ready;
    for (JsonNode& node : graph_.nodes_) {
      for (const JsonNode* part : applied_in_place(node)) {
        users[part].push_back(&node);
        ++waiting[&node];
      }
      if (!waiting.contains(&node)) ready.push_back(&node);
    }
    while (!ready.empty()) {
      JsonNode& node = *ready.back();
      ready.pop_back();
      if (node.form == JsonForm::kAnyOf || node.form == JsonForm::kOneOf) node.types = 0;
      for (const JsonNode* part : node.parts) {
        node.types = node.form == JsonForm::kAllOf ? node.types & part->types : node.types | part->types;
        node.has_default = node.has_default || (node.form == JsonForm::kAllOf && part->has_default);
      }
      for (JsonNode* user : users[&node]) {
        if (--waiting[user] == 0) ready.push_back(user);
      }
    }
    for (const JsonNode& node : graph_.nodes_) {
      if (waiting[&node] > 0)
        throw FormatError(node.path() + ": a $ref leads back to its own schema without passing a property or an item");
    }
  }

  JsonGraph& graph_;
  std::deque<Value> documents_;
  std::map<const Value*, Scope> scopes_;
  std::map<std::string, const Value*> addresses_;  // of documents, $id and anchors
  std::map<const Value*, std::map<std::string, const Value*>> indexes_;
  std::vector<Reference> references_;
};

JsonGraph::JsonGraph(const std::string& text, const std::vector<Dependency>& dependencies) {
  root_ = JsonGraphBuilder(*this).build(text, dependencies);
}

std::string JsonNode::path() const {
  return parent != nullptr ? parent->path() + step : step;
}

bool is_unconstrained(const JsonRules& rules) {
  return !rules.values && rules.bounds.empty() && !rules.multiple_of && rules.pattern.empty() && !rules.unique_items &&
         rules.properties.empty() && rules.pattern_properties.empty() && rules.other_properties == nullptr && rules.required.empty() &&
         rules.dependent_required.empty() && rules.dependent_schemas.empty() && rules.first_items.empty() && rules.other_items == nullptr &&
         rules.subschemas.empty() && rules.opaque.empty();
}

std::vector<const JsonNode*> applied_in_place(const JsonNode& node) {
  if (node.rules == nullptr) return node.parts;
  std::vector<const JsonNode*> applied;
  for (const auto& [name, schema] : node.rules->subschemas) {
    if (name == "not" || name == "if" || name == "then" || name == "else") applied.push_back(schema);
  }
  for (const auto& [name, schema] : node.rules->dependent_schemas) applied.push_back(schema);
  return applied;
}

}  // namespace sluice::registry::schemas
