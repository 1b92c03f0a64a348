// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/plugin_config.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <set>

#include <fmt/format.h>
#include <boost/json.hpp>
#include <sluice/json_pointer.hpp>
#include <valijson/adapters/boost_json_adapter.hpp>
#include <valijson/schema.hpp>
#include <valijson/schema_parser.hpp>
#include <valijson/validation_results.hpp>
#include <valijson/validator.hpp>

#include "runtime/base/text.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

namespace json = boost::json;

constexpr std::size_t kViolationBytesMax = 300;

// The shortest digits that read back the same, as in 19.99. Boost.JSON would write 1.999E1.
std::string float_text(double number) {
  std::array<char, 64> buffer{};
  const bool plain = number == 0 || (std::abs(number) >= 1e-7 && std::abs(number) < 1e21);
  const auto style = plain ? std::chars_format::fixed : std::chars_format::scientific;
  const std::string text(buffer.data(), std::to_chars(buffer.data(), buffer.data() + buffer.size(), number, style).ptr);
  return plain && !text.contains('.') ? text + ".0" : text;
}

class JsonWriter {
 public:
  JsonWriter(PluginConfig& out, std::vector<Finding>& findings) : out_(out), findings_(findings) {}

  void write(const Tree& tree, const std::string& pointer) {
    out_.origins.emplace(pointer, tree.origin);
    std::string& text = out_.json;
    if (const auto* table = tree.get<Tree::Table>()) {
      text += '{';
      for (const TreeMember& member : *table) {
        text.append(&member == &table->front() ? "" : ",").append(json::serialize(json::string(member.key))).append(":");
        write(member.value, child_pointer(pointer, member.key));
      }
      text += '}';
    } else if (const auto* items = tree.get<Tree::Array>()) {
      text += '[';
      for (std::size_t i = 0; i < items->size(); ++i) {
        if (i > 0) text += ',';
        write((*items)[i], fmt::format("{}/{}", pointer, i));
      }
      text += ']';
    } else {
      text += scalar_text(tree, pointer);
    }
  }

 private:
  std::string scalar_text(const Tree& tree, const std::string& pointer) {
    if (const auto* flag = tree.get<bool>()) return *flag ? "true" : "false";
    if (const auto* integer = tree.get<std::int64_t>()) return std::to_string(*integer);
    if (const auto* number = tree.get<double>()) {
      if (std::isfinite(*number)) return float_text(*number);
      findings_.push_back(error_at(
          tree.origin, fmt::format("`{}` is not finite; inf and nan cannot be given to a plugin", pointer_path(out_.origins, pointer))));
      return "null";
    }
    return json::serialize(json::string(std::get<std::string>(tree.value)));
  }

  PluginConfig& out_;
  std::vector<Finding>& findings_;
};

// valijson tells the way to a value as "<root>", "[key]", "[0]".
std::string pointer_of(const std::vector<std::string>& context) {
  std::string out;
  for (std::size_t i = 1; i < context.size(); ++i) {
    std::string_view part = context[i];
    if (part.starts_with('[') && part.ends_with(']')) part = part.substr(1, part.size() - 2);
    out = child_pointer(out, part);
  }
  return out;
}

// valijson aborts if `format` meets an array or object, although JSON Schema applies the keyword only to strings.
void drop_formats_of_non_strings(json::value& schema) {
  if (json::array* alternatives = schema.if_array()) std::ranges::for_each(*alternatives, drop_formats_of_non_strings);
  json::object* keywords = schema.if_object();
  if (keywords == nullptr) return;
  const json::value* type = keywords->if_contains("type");
  if (type == nullptr || *type != "string") keywords->erase("format");
  for (auto& keyword : *keywords) {
    const std::string_view name = keyword.key();
    const bool holds_names = name == "properties" || name == "patternProperties" || name == "definitions" || name == "dependencies";
    if (holds_names && keyword.value().is_object()) {
      for (auto& member : keyword.value().get_object()) drop_formats_of_non_strings(member.value());
    } else if (name != "enum" && name != "const") {
      drop_formats_of_non_strings(keyword.value());
    }
  }
}

}  // namespace

std::string settings_table(const Origin& connector) {
  return connector.job_table.empty() ? "plugin_config" : connector.job_table;
}

std::string pointer_path(const std::map<std::string, Origin>& origins, std::string_view pointer) {
  if (const Origin origin = origin_of_pointer(origins, pointer); !origin.derived_from.empty()) return origin.derived_from;
  std::string out = settings_table(origin_of_pointer(origins, ""));
  for (const char c : pointer) out += c == '/' ? '.' : c;
  return clean_text(out, kViolationBytesMax);
}

PluginConfig to_plugin_config(const Tree& tree, std::vector<Finding>& findings) {
  PluginConfig out;
  out.json.clear();
  JsonWriter(out, findings).write(tree, "");
  return out;
}

void judge_by_json_schema(const PluginConfig& config, std::string_view json_schema, std::vector<Finding>& findings) {
  if (json_schema.empty()) return;
  const Origin whole = origin_of_pointer(config.origins, "");
  valijson::ValidationResults results;
  // valijson tells of schemas it cannot use, and std::regex of patterns it cannot use, by exceptions.
  try {
    json::value schema_document = json::parse(json_schema);
    drop_formats_of_non_strings(schema_document);
    const json::value document = json::parse(config.json);
    valijson::Schema schema;
    valijson::SchemaParser(valijson::SchemaParser::kDraft7).populateSchema(valijson::adapters::BoostJsonAdapter(schema_document), schema);
    valijson::Validator validator;
    if (validator.validate(schema, valijson::adapters::BoostJsonAdapter(document), &results)) return;
  } catch (const std::exception& error) {
    findings.push_back(
        error_at(whole, fmt::format("the plugin's configuration schema cannot be used: {}", clean_text(error.what(), kViolationBytesMax))));
    return;
  }
  std::set<std::string> told;
  valijson::ValidationResults::Error violation;
  while (results.popError(violation) && findings.size() < kFindingsMax) {
    const std::string pointer = pointer_of(violation.context);
    // The objects around a faulty value are told as well; the innermost comes first.
    const bool is_around = std::ranges::any_of(told, [&](const std::string& inner) { return inner.starts_with(pointer); });
    if (is_around || !told.insert(pointer).second) continue;
    findings.push_back(
        error_at(origin_of_pointer(config.origins, pointer),
                 fmt::format("`{}`: {}", pointer_path(config.origins, pointer), clean_text(violation.description, kViolationBytesMax))));
  }
}

Origin origin_of_pointer(const std::map<std::string, Origin>& origins, std::string_view pointer) {
  while (true) {
    const auto found = origins.find(std::string(pointer));
    if (found != origins.end()) return found->second;
    if (pointer.empty()) return {};
    const std::size_t slash = pointer.rfind('/');
    pointer = pointer.substr(0, slash == std::string_view::npos ? 0 : slash);
  }
}

}  // namespace sluice::config
