// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/url_secrets.hpp"

#include <algorithm>
#include <array>
#include <cctype>

#include "runtime/base/text.hpp"

namespace sluice {
namespace {

int hex_digit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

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
  // JDBC drivers accept spaces, quotes and "://" in a password, so only & ends it.
  const bool is_jdbc = text.substr(std::min(text.find_first_not_of(" \t\r\n"), text.size())).starts_with("jdbc:");
  for (std::size_t at = text.find("://"); at != std::string_view::npos; at = text.find("://")) {
    text.remove_prefix(at + 3);
    std::string_view url = text.substr(0, text.find("://"));
    if (!is_jdbc) url = url.substr(0, url.find_first_of(" \t\r\n\""));
    if (const std::size_t end = userinfo_end(url); end != std::string_view::npos) {
      found.push_back({{}, url.substr(0, end)});
      url.remove_prefix(end);
    }
    for (std::size_t start = url.find_first_of("?&"); start != std::string_view::npos; start = url.find('&')) {
      url.remove_prefix(start + 1);
      const std::string_view parameter = url.substr(0, url.find('&'));
      const std::string_view name = parameter.substr(0, parameter.find('='));
      if (name != parameter && (is_secret_name(name) || name == "key" || name == "sig" || name == "code")) {
        const std::string_view rest(name.end() + 1, is_jdbc ? text.end() : parameter.end());
        found.push_back({name, rest.substr(0, rest.find('&'))});
        if (found.back().value.end() > url.end()) {
          text = std::string_view(found.back().value.end(), text.end());
          url = text.substr(0, text.find("://"));
        }
      }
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

// Shorter values occur in ordinary text, so they are masked only together with their context.
constexpr std::size_t kDistinctiveBytesMin = 8;

void add_with_decoded(const std::vector<std::string>& secrets, std::vector<std::string>& out) {
  out.insert(out.end(), secrets.begin(), secrets.end());
  for (const std::string& secret : secrets) {
    if (std::string decoded = percent_decoded(secret); decoded != secret) out.push_back(std::move(decoded));
  }
}

bool looks_generated(std::string_view part) {
  return part.size() >= 2 * kDistinctiveBytesMin || (part.size() >= kDistinctiveBytesMin && part.find_first_of("0123456789") != part.npos);
}

// Whether userinfo without a password, after this text, is only a user's name. In other schemes it can be a token.
bool is_database_user(std::string_view before) {
  constexpr std::array kSchemes{"postgres://", "postgresql://", "mysql://", "mariadb://", "mongodb://", "mongodb+srv://", "clickhouse://"};
  return std::ranges::any_of(kSchemes, [&](const char* scheme) { return before.ends_with(scheme); });
}

}  // namespace

std::string percent_decoded(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '%' && i + 2 < text.size() && hex_digit(text[i + 1]) >= 0 && hex_digit(text[i + 2]) >= 0) {
      out += static_cast<char>(hex_digit(text[i + 1]) * 16 + hex_digit(text[i + 2]));
      i += 2;
    } else {
      out += text[i];
    }
  }
  return out;
}

std::vector<std::string> url_secrets(std::string_view text) {
  std::vector<std::string> out;
  for (const auto& [name, whole] : find_url_secrets(text)) {
    const std::string value(name.empty() ? whole : whole.substr(0, whole.find('#')));
    if (value.empty()) continue;
    if (!name.empty()) {
      add_with_decoded({value.size() >= kDistinctiveBytesMin ? value : std::string(name) + '=' + value}, out);
    } else if (const std::size_t colon = value.find(':'); colon != std::string::npos && colon + 1 < value.size()) {
      add_with_decoded({value, value.substr(colon + 1)}, out);
    } else if (!is_database_user(text.substr(0, static_cast<std::size_t>(whole.data() - text.data())))) {
      add_with_decoded({value}, out);
    }
  }
  return out;
}

std::vector<std::string> url_target_secrets(std::string_view url, std::string_view inserted) {
  if (!url.starts_with("http://") && !url.starts_with("https://")) return {};
  const std::size_t authority = url.find("//") + 2;
  const std::size_t target = url.find_first_of("/?", authority);
  const std::size_t at = url.rfind(inserted);
  if (target == std::string_view::npos || at == std::string_view::npos || at + inserted.size() <= target) return {};
  const std::size_t start = std::max(at, target);
  const std::string_view secret = url.substr(start, at + inserted.size() - start);
  std::vector<std::string> out;
  // Connectors show a URL without its query.
  const std::size_t query = url.find('?', target);
  if (const std::string_view path = secret.substr(0, query < start ? 0 : query - start); path.size() > kDistinctiveBytesMin) {
    out.emplace_back(path);
  } else if (path.find_first_not_of('/') != std::string_view::npos) {
    const std::size_t host = url.rfind('@', target) == std::string_view::npos ? authority : url.rfind('@', target) + 1;
    out.emplace_back(url.substr(host, start + path.size() - host));
  }
  for (std::string_view rest = secret; !rest.empty();) {
    const std::string_view part = rest.substr(0, rest.find_first_of("/?&=#"));
    if (looks_generated(part) || (part == inserted && part.size() >= kDistinctiveBytesMin)) out.emplace_back(part);
    rest.remove_prefix(std::min(part.size() + 1, rest.size()));
  }
  return out;
}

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

}  // namespace sluice
