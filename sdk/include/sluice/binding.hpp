// SPDX-License-Identifier: Apache-2.0
// Strict, typed configuration from one declaration per struct:
//
//   using namespace std::chrono_literals;
//   struct AcmeConfig {
//     std::string url;
//     sluice::Duration timeout{};
//     static void bind(sluice::Binding<AcmeConfig>& b) {
//       b.required("url", &AcmeConfig::url, {.min = 1, .max = 2048}, "Where to send records.");
//       b.optional("timeout", &AcmeConfig::timeout, 30s, {1ms, 1h}, "Longest wait for an answer.");
//     }
//     void validate() const;  // may be left out: what no single field can tell; throws ConfigError
//   };
//
// From it come parse_config (an unknown key, a wrong type, a value out of range is a ConfigError with its JSON pointer), config_schema
// (JSON Schema) and config_table (the README's table). Types: bool, whole numbers, double, std::string, enums with names, Duration, Size,
// Secret, structs, std::vector of std::string or std::int64_t, std::map<std::string, std::string> and std::map<std::string, Secret>.
// <sluice/settings/times.hpp> adds dates and times. [any thread]
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <sluice/binding_types.hpp>
#include <sluice/outcome.hpp>

namespace sluice {

// The declaration in the making. Numbers, durations and sizes always have a range.
template <typename C>
class Binding {
 public:
  template <typename T>
  void required(std::string name, T C::* member, detail::LimitsOf<T> limits, std::string description) {
    add(std::move(name), member, limits, std::move(description));
  }
  template <typename T>
  void required(std::string name, T C::* member, std::string description) {
    static_assert(!detail::Ranged<T>, "a number, duration or size needs a range: required(name, member, {min, max}, description)");
    add(std::move(name), member, detail::LimitsOf<T>{}, std::move(description));
  }
  template <typename T>
  void optional(std::string name, T C::* member, const std::type_identity_t<T>& fallback, detail::LimitsOf<T> limits,
                std::string description) {
    set_fallback<T>(add(std::move(name), member, limits, std::move(description)), fallback);
  }
  template <typename T>
  void optional(std::string name, T C::* member, const std::type_identity_t<T>& fallback, std::string description) {
    static_assert(!detail::Ranged<T>, "a number, duration or size needs a range: optional(name, member, default, {min, max}, description)");
    set_fallback<T>(add(std::move(name), member, detail::LimitsOf<T>{}, std::move(description)), fallback);
  }
  // A table of its own, bound by S::bind. It may be left out if all its fields are optional.
  template <typename S>
  void section(std::string name, S C::* member, std::string description);

  // A table whose keys are members of this struct. Declare them with dotted names, such as "tls.ca_file".
  void table(std::string name, std::string description) { schema_.tables.emplace_back(std::move(name), std::move(description)); }

  // Marks a declared string or list of strings as file paths. The host resolves relative values against the connector file's directory.
  // Empty strings are left as they are.
  void path(std::string_view name) { detail::mark_path(schema_, name, detail::PathKind::kPath); }
  // The same for glob patterns. Glob characters in the directory's name are escaped with a backslash.
  void path_pattern(std::string_view name) { detail::mark_path(schema_, name, detail::PathKind::kPattern); }
  // Marks a declared string as a program to run, or a list of strings as a program and its arguments. The host resolves a relative program
  // that contains a slash. A definition from the API or a provider must match an entry of `definitions.allowed_commands` exactly.
  void command(std::string_view name) { detail::mark_path(schema_, name, detail::PathKind::kCommand); }
  // Lets only connector files set a declared key. Use it for keys that change what a command runs: its environment or working directory.
  void file_only(std::string_view name) { detail::mark_file_only(schema_, name); }
  // Accepts `old_name` for a declared key that is not a section. Either may be a dotted path into a table. `values` translates each value
  // of an old boolean or enum to a value of the enum `name`. Two different values, neither of them the default, are a ConfigError.
  void alias(std::string old_name, std::string_view name, detail::TextPairs values = {}) {
    detail::add_alias(schema_, {std::move(old_name), std::string(name), std::move(values)});
  }
  // Accepts `old_value` for a value of a declared enum key.
  void value_alias(std::string_view name, std::string old_value, std::string value) {
    detail::add_value_alias(schema_, name, std::move(old_value), std::move(value));
  }
  // Calls `derive` after parsing and before validate, to set fields that follow from others.
  void normalize(void (*derive)(C&)) {
    schema_.normalize = [derive](void* object) { derive(*static_cast<C*>(object)); };
  }
  // Limits the enum key that was declared last to these values.
  template <detail::NamedEnum T>
  void choices(std::initializer_list<T> values) {
    schema_.fields.back().names.clear();
    for (const T value : values) schema_.fields.back().names.push_back(std::get<std::string>(detail::to_value(value)));
  }

  [[nodiscard]] detail::Schema take() && {
    detail::nest_tables(schema_);
    return std::move(schema_);
  }

 private:
  template <typename T>
  detail::Field& add(std::string name, T C::* member, detail::LimitsOf<T> limits, std::string description) {
    static_assert(detail::Bindable<T>,
                  "unsupported type of a setting: <sluice/binding.hpp> lists the types; replace std::optional with a default value");
    detail::Field& field = schema_.fields.emplace_back();
    field.name = std::move(name);
    field.description = std::move(description);
    field.type = detail::field_type<T>();
    if constexpr (detail::Ranged<T> || detail::Sized<T>) {
      field.min = detail::to_value(limits.min);
      field.max = detail::to_value(limits.max);
    } else if constexpr (detail::ParsedText<T>) {
      field.min = detail::to_value(1);
      field.max = detail::to_value(Length{}.max);
    } else if constexpr (detail::NamedEnum<T>) {
      for (const auto& entry : enum_names(T{})) field.names.emplace_back(entry.name);
    }
    field.set = [member](void* object, detail::Value&& value) { detail::from_value(std::move(value), static_cast<C*>(object)->*member); };
    return field;
  }
  template <typename T>
  static void set_fallback(detail::Field& field, const T& fallback) {
    field.required = false;
    if constexpr (detail::ParsedText<T>) field.min = detail::to_value(fallback.to_string().empty() ? 0 : 1);
    field.fallback = detail::to_value(fallback);
  }

  detail::Schema schema_;
};

namespace detail {

template <typename C>
[[nodiscard]] Schema make_schema() {
  Binding<C> binding;
  C::bind(binding);
  Schema schema = std::move(binding).take();
  if constexpr (requires(const C& config) { config.validate(); }) {
    schema.validate = [](const void* object) { static_cast<const C*>(object)->validate(); };
  }
  return schema;
}

// Made on first use and kept.
template <typename C>
[[nodiscard]] const Schema& schema_of() {
  static const Schema schema = make_schema<C>();
  return schema;
}

}  // namespace detail

template <typename C>
template <typename S>
void Binding<C>::section(std::string name, S C::* member, std::string description) {
  detail::Field& field = schema_.fields.emplace_back();
  field.name = std::move(name);
  field.description = std::move(description);
  field.type = detail::FieldType::kSection;
  field.section = std::make_shared<detail::Schema>(detail::make_schema<S>());
  field.descend = [member](void* object) -> void* { return &(static_cast<C*>(object)->*member); };
}

// Throws ConfigError.
template <typename C>
[[nodiscard]] C parse_config(std::string_view json) {
  C config{};
  detail::parse_into(detail::schema_of<C>(), json, &config);
  return config;
}

// JSON Schema, draft 7, with defaults, limits, enums, patterns and `writeOnly` for secrets; no other keys are allowed.
template <typename C>
[[nodiscard]] std::string config_schema() {
  return detail::schema_json(detail::schema_of<C>());
}

// A Markdown table: key, type, default, allowed, meaning; keys of sections with their dots.
template <typename C>
[[nodiscard]] std::string config_table() {
  return detail::markdown_table(detail::schema_of<C>());
}

}  // namespace sluice
