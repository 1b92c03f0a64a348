// SPDX-License-Identifier: Apache-2.0
// A JSON Schema and its references as a graph, in one form for all drafts.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <optional>
#include <set>

#include "runtime/modules/registry/schemas/kinds.hpp"

namespace sluice::registry::schemas {

// Sets of JSON types. "number" is kJsonInteger | kJsonFraction.
inline constexpr unsigned kJsonNull = 1, kJsonBoolean = 2, kJsonInteger = 4, kJsonFraction = 8, kJsonString = 16, kJsonArray = 32,
                          kJsonObject = 64, kJsonAnyType = 127;

struct JsonNode;
using JsonNodes = std::map<std::string_view, const JsonNode*>;

struct JsonLimit {
  std::string_view keyword;
  std::string_view code;  // for messages
  unsigned types;         // that it applies to
};
inline constexpr auto kJsonLimits = std::to_array<JsonLimit>({
    {"minimum", "MINIMUM", kJsonInteger | kJsonFraction},
    {"maximum", "MAXIMUM", kJsonInteger | kJsonFraction},
    {"minLength", "MIN_LENGTH", kJsonString},
    {"maxLength", "MAX_LENGTH", kJsonString},
    {"minItems", "MIN_ITEMS", kJsonArray},
    {"maxItems", "MAX_ITEMS", kJsonArray},
    {"minContains", "MIN_CONTAINS", kJsonArray},
    {"maxContains", "MAX_CONTAINS", kJsonArray},
    {"minProperties", "MIN_PROPERTIES", kJsonObject},
    {"maxProperties", "MAX_PROPERTIES", kJsonObject},
});

struct JsonBound {
  long double value = 0;
  bool exclusive = false;
};

// The keywords that constrain a value without combining schemas. A null schema accepts everything.
struct JsonRules {
  std::optional<std::map<std::string, unsigned>> values{};  // of `enum` and `const`: canonical text and type
  std::map<std::string_view, JsonBound> bounds{};           // by keyword; exclusive bounds are under minimum and maximum
  std::optional<long double> multiple_of{};
  std::string_view pattern{};
  bool unique_items = false;
  bool is_connect_bytes = false;
  JsonNodes properties{};
  JsonNodes pattern_properties{};
  const JsonNode* other_properties = nullptr;
  std::set<std::string_view> required{};
  std::set<std::pair<std::string_view, std::string_view>> dependent_required{};
  JsonNodes dependent_schemas{};
  std::vector<const JsonNode*> first_items{};
  const JsonNode* other_items = nullptr;
  JsonNodes subschemas{};  // not, if, then, else, contains, propertyNames, and unevaluated* beside combined schemas
  std::string opaque{};    // a reference that is compared by its address only
};

struct JsonNode {
  enum class Form : std::uint8_t { kRules, kAllOf, kAnyOf, kOneOf };

  Form form = Form::kRules;
  unsigned types = kJsonAnyType;  // every valid value has one of these
  bool has_default = false;
  const JsonRules* rules = nullptr;      // for kRules
  std::vector<const JsonNode*> parts{};  // for the other forms
  const JsonNode* parent = nullptr;      // the schema that contains this one
  std::string step{};                    // the path from `parent`

  [[nodiscard]] std::string path() const;
};

class JsonGraph {
 public:
  // Throws FormatError. Never fetches a reference.
  JsonGraph(const std::string& text, const std::vector<Dependency>& dependencies);

  [[nodiscard]] const JsonNode& root() const { return *root_; }

 private:
  friend class JsonGraphBuilder;

  Arena arena_;
  std::deque<JsonNode> nodes_;
  std::deque<JsonRules> rules_;
  const JsonNode* root_ = nullptr;
};

[[nodiscard]] bool is_unconstrained(const JsonRules& rules);
// The schemas that apply to the same value as `node`.
[[nodiscard]] std::vector<const JsonNode*> applied_in_place(const JsonNode& node);
// Resolves a URI reference against a base, as far as schemas need it. Neither has a fragment.
[[nodiscard]] std::string resolve_uri(std::string_view base, std::string_view reference);
// The keys that a URI fragment such as `/a~1b/c%20d` names.
[[nodiscard]] std::vector<std::string> split_json_pointer(std::string_view fragment);
[[nodiscard]] std::vector<std::string> compare_json_schemas(const JsonNode& reader, const JsonNode& writer);

}  // namespace sluice::registry::schemas
