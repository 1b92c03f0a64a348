// SPDX-License-Identifier: Apache-2.0
#include "plain_names.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/name_template.hpp>

#include "json_object.hpp"

namespace sluice::elasticsearch_sink {
namespace {

// Equal for the full names that have one plain name. The template may have a prefix.
std::string plain_form(const std::string& full) {
  std::string form = plain_name("", replace_each(full, "public.", ""));
  normalize_plain_name(form);
  return form;
}

}  // namespace

void normalize_plain_name(std::string& index) {
  lower_ascii(index);
  if (index.starts_with('_')) index.insert(index.begin(), 't');
}

TransientError shared_index(std::string_view other, std::string_view topic, std::string_view index) {
  return TransientError("elasticsearch.unavailable", fmt::format("{} and {} would share the index {}", other, topic, index),
                        {.hint = "Write this topic with a sink that has another `index`."});
}

bool are_inseparable(std::string_view pattern, std::string one, std::string other) {
  lower_ascii(one);
  lower_ascii(other);
  if (one == other) return true;
  if (!pattern.starts_with("{plain_name}") || (is_index_name(one) && is_index_name(other))) return false;
  return plain_form(one) == plain_form(other);
}

std::optional<std::set<std::string>> PlainNames::names_of(const std::string& name) {
  const HttpResult& response = cluster_.send("GET", index_path(name) + "/_alias");
  if (response.status == 403) return std::nullopt;
  std::set<std::string> names;
  JsonDocument parsed;
  for (const JsonValue index : response.status == 404 ? JsonValue() : parse_response(response, parsed)) {
    names.emplace(index.key());
    for (const JsonValue alias : index["aliases"]) names.emplace(alias.key());
  }
  return names;
}

std::optional<std::string> PlainNames::find(const std::string& plain, const std::string& full) {
  if (plain == full || !is_index_name(full)) return plain;
  if (const auto names = names_of(full)) {
    if (names->empty()) return std::nullopt;
    return names->contains(plain) ? plain : full;
  }
  // The full name is right whether it is an index or an alias, unless the user's privileges cover only the other.
  const auto may_read = [&](const std::string& index) {
    return cluster_.send("GET", index_path(index) + "/_doc/0?_source=false").status != 403;
  };
  return !may_read(full) && (names_of(plain) || may_read(plain)) ? plain : full;
}

std::string PlainNames::claim(const std::string& plain, const std::string& full, bool is_reserved) {
  if (const auto used = plain == full ? std::nullopt : find(plain, full)) return *used;
  const std::set<std::string> names = names_of(plain).value_or(std::set<std::string>());
  const auto owner =
      std::ranges::find_if(names, [&](const std::string& name) { return name != plain && plain_form(name) == plain_form(full); });
  if (plain == full) {
    if (owner == names.end()) return plain;
    throw shared_index(*owner, full, plain);
  }
  if (is_reserved || owner != names.end()) return full;
  if (!names.empty()) return indexes_.is_empty(plain) && !indexes_.add_alias(plain, full) ? plain : full;
  // One request creates both, so only one topic can win.
  const HttpResult& response = cluster_.send("PUT", index_path(plain), object_with("aliases", object_with(full, "{}")));
  if (response.status != 200 && !is_refusal(response)) throw_http_error(response);
  return response.status == 200 ? plain : full;
}

}  // namespace sluice::elasticsearch_sink
