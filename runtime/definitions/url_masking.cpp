// SPDX-License-Identifier: Apache-2.0
#include "runtime/definitions/url_masking.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <vector>

#include "runtime/base/text.hpp"

namespace sluice::definitions {
namespace {

struct UrlSecret {
  std::string_view name;   // of the parameter; empty for the userinfo
  std::string_view value;  // a view into the searched text
};

// `url` starts after "://". Returns the position of the @ that ends the userinfo.
std::size_t userinfo_end(std::string_view url) {
  const std::string_view authority = url.substr(0, url.find_first_of("/?#"));
  if (authority.contains('@') || authority.starts_with('[') || !authority.contains(':')) return authority.rfind('@');
  // If no port follows the colon, this is a password with an unescaped separator in it.
  const bool has_port = !authority.ends_with(':') && authority.find_last_not_of("0123456789") == authority.rfind(':');
  return has_port ? std::string_view::npos : url.find('@');
}

// The results are in order and do not overlap.
std::vector<UrlSecret> find_url_secrets(std::string_view text) {
  std::vector<UrlSecret> found;
  for (std::size_t at = text.find("://"); at != std::string_view::npos; at = text.find("://")) {
    text.remove_prefix(at + 3);
    std::string_view url = text.substr(0, text.find("://"));
    url = url.substr(0, url.find_first_of(" \t\r\n\""));
    if (const std::size_t end = userinfo_end(url); end != std::string_view::npos) {
      found.push_back({{}, url.substr(0, end)});
      url.remove_prefix(end);
    }
    for (std::size_t start = url.find_first_of("?&"); start != std::string_view::npos; start = url.find('&')) {
      url.remove_prefix(start + 1);
      const std::string_view parameter = url.substr(0, url.find('&'));
      const std::string_view name = parameter.substr(0, parameter.find('='));
      if (name != parameter && (is_secret_name(name) || name == "key" || name == "sig" || name == "code"))
        found.push_back({name, parameter.substr(name.size() + 1)});
    }
  }
  return found;
}

template <typename Replace>
std::string replace_url_secrets(std::string_view text, const Replace& replace) {
  std::string out;
  const char* next = text.begin();
  for (const UrlSecret& secret : find_url_secrets(text)) {
    out.append(next, secret.value.begin()).append(replace(secret));
    next = secret.value.end();
  }
  return out.append(next, text.end());
}

}  // namespace

bool is_secret_name(std::string_view name) {
  constexpr std::array kEndings{"secret", "password", "token", "apikey", "accesskey", "keypem", "authorization", "signature"};
  std::string letters;
  for (const char c : name) {
    if (std::isalnum(static_cast<unsigned char>(c)) != 0) letters += static_cast<char>(std::tolower(c));
  }
  return std::ranges::any_of(kEndings, [&](const char* ending) { return letters.ends_with(ending); });
}

std::string mask_urls(std::string_view text) {
  return replace_url_secrets(text, [](const UrlSecret&) { return kSecretMask; });
}

std::optional<std::string> restore_urls(std::string_view text, std::string_view stored) {
  if (text == stored || text == mask_urls(stored)) return std::string(stored);
  std::vector<UrlSecret> known = find_url_secrets(stored);
  bool complete = true;
  std::string out = replace_url_secrets(text, [&](const UrlSecret& secret) {
    if (secret.value != kSecretMask) return secret.value;
    complete = complete && std::ranges::count(known, secret.name, &UrlSecret::name) == 1;
    if (!complete) return secret.value;
    const auto match = std::ranges::find(known, secret.name, &UrlSecret::name);
    const std::string_view value = match->value;
    known.erase(match);
    return value;
  });
  return complete ? std::optional(std::move(out)) : std::nullopt;
}

}  // namespace sluice::definitions
