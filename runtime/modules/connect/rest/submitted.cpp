// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/rest/submitted.hpp"

#include <algorithm>
#include <array>
#include <cctype>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/api/http/errc.hpp"
#include "runtime/base/text.hpp"
#include "runtime/base/url_secrets.hpp"

namespace sluice::connect {
namespace json = boost::json;
namespace {

// With the definition, encrypted, this leaves room for several versions in the store.
constexpr std::size_t kSubmittedBytesMax = 64U << 10;

bool is_one_provider_reference(std::string_view value) {
  const bool starts = value.starts_with("${env:") || value.starts_with("${file:") || value.starts_with("${dir:");
  return starts && value.find('}') == value.size() - 1;
}

}  // namespace

Result<std::string> encode_submitted(const Submitted& submitted) {
  std::string note = json::serialize(json::object{{"connect_name", submitted.name},
                                                  {"is_source", submitted.is_source},
                                                  {"config", json::value_from(submitted.config)},
                                                  {"topics_at_reset", json::value_from(submitted.topics_at_reset)},
                                                  {"start", submitted.start}});
  if (note.size() > kSubmittedBytesMax) return fail(Errc::kLimit, "the configuration is larger than the limit of 64 KiB");
  return note;
}

std::optional<Submitted> decode_submitted(std::string_view note) {
  if (note.empty()) return std::nullopt;
  try {
    const json::value stored = json::parse(note);
    return Submitted{.name = json::value_to<std::string>(stored.at("connect_name")),
                     .is_source = stored.at("is_source").as_bool(),
                     .config = json::value_to<Properties>(stored.at("config")),
                     .topics_at_reset = json::value_to<TopicProgress>(stored.at("topics_at_reset")),
                     .start = stored.at("start").as_object()};
  } catch (const std::exception&) {
    return std::nullopt;
  }
}

bool is_secret_config_key(std::string_view key) {
  constexpr std::array kPatterns{"*passw*",   "*pwd",         "*passphrase", "*secret*",  "*credentials",   "*jaas.config", "*user.info",
                                 "*userinfo", "*private.key", "*store.key",  "*.license", "*.customer.key", "*.sslkey",     "*.salt"};
  std::string lower(key);
  for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return is_secret_name(key) || lower.ends_with(".credential") ||
         std::ranges::any_of(kPatterns, [&](const char* pattern) { return matches_pattern(pattern, lower); });
}

json::object masked_config(const Properties& config) {
  json::object shown;
  for (const auto& [key, value] : config) {
    const bool hides = is_secret_config_key(key) && !value.empty() && !is_one_provider_reference(value);
    shown[key] = hides ? std::string(kSecretMask) : mask_urls(value);
  }
  return shown;
}

Result<void> restore_config(Properties& config, const Properties& stored) {
  for (auto& [key, value] : config) {
    const auto old = stored.find(key);
    std::optional<std::string> restored;
    if (value != kSecretMask || !is_secret_config_key(key)) {
      restored = restore_urls(value, old == stored.end() ? std::string_view() : old->second);
    } else if (old != stored.end()) {
      restored = old->second;
    }
    if (!restored) {
      return fail(http::Errc::kBadRequest,
                  fmt::format("`{}` is masked, but no stored secret matches it; send the real value", clean_text(key, 200)));
    }
    value = *std::move(restored);
  }
  return {};
}

}  // namespace sluice::connect
