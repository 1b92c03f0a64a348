// SPDX-License-Identifier: Apache-2.0
// Digests of the results are stored. A change of these rules needs a new kOriginFormat in runtime/pipeline/source/position_origin.cpp.
#include "runtime/config/jobs/server_identity.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <re2/re2.h>

#include "runtime/base/text.hpp"
#include "runtime/base/url_secrets.hpp"

namespace sluice::config {
namespace {

using LibpqKeywords = std::map<std::string, std::string>;

// A URL without its secrets. Boost.URL rejects host lists and unescaped passwords, which database clients accept.
struct IdentityUrl {
  std::string scheme{};
  std::string user{};
  std::string hosts{};
  std::string path{};
  std::set<std::pair<std::string, std::string>> parameters{};
};

std::string identity_lowercase(std::string text) {
  for (char& c : text) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return text;
}

// Returns at least one item.
std::vector<std::string> identity_items(std::string_view text, std::string_view separators) {
  std::vector<std::string> items;
  for (std::size_t begin = 0; begin <= text.size(); begin += items.back().size() + 1)
    items.emplace_back(text.substr(begin, text.find_first_of(separators, begin) - begin));
  return items;
}

std::string_view usual_port_of(std::string_view scheme) {
  constexpr auto kPorts = std::to_array<std::pair<std::string_view, std::string_view>>({{"http", "80"},
                                                                                        {"https", "443"},
                                                                                        {"ws", "80"},
                                                                                        {"wss", "443"},
                                                                                        {"postgres", "5432"},
                                                                                        {"mysql", "3306"},
                                                                                        {"mariadb", "3306"},
                                                                                        {"mongodb", "27017"},
                                                                                        {"redis", "6379"},
                                                                                        {"rediss", "6379"},
                                                                                        {"amqp", "5672"},
                                                                                        {"amqps", "5671"},
                                                                                        {"mqtt", "1883"},
                                                                                        {"mqtts", "8883"},
                                                                                        {"nats", "4222"},
                                                                                        {"imap", "143"},
                                                                                        {"imaps", "993"}});
  for (const auto& [name, port] : kPorts) {
    if (name == scheme) return port;
  }
  return {};
}

// `ports` has one port for all hosts that lack one, or a port for each host.
std::set<std::string> canonical_hosts(std::string_view hosts, std::string_view ports, std::string_view scheme) {
  const std::vector<std::string> port_list = identity_items(ports, ",");
  std::set<std::string> out;
  std::size_t index = 0;
  for (std::string host : identity_items(hosts, ",")) {
    std::string port = port_list[std::min(index++, port_list.size() - 1)];
    if (host.contains("]:") || std::ranges::count(host, ':') == 1) {
      port = host.substr(host.rfind(':') + 1);
      host.erase(host.rfind(':'));
    }
    std::erase_if(host, [](char c) { return c == '[' || c == ']' || c == ' '; });
    if (host.empty() || host == "127.0.0.1" || host == "::1") host = "localhost";
    out.insert(identity_lowercase(host) + ' ' + (port == usual_port_of(scheme) ? "" : port));
  }
  return out;
}

std::optional<IdentityUrl> read_identity_url(const std::string& text) {
  static const RE2 url_pattern(
      R"((?s)\s*(?:jdbc:)?(\w[\w.-]*)(?:\+[\w+.-]*)?://([^/?#]*@)?([^/?#;\s]*)/?([^?#;]*?)/*(?:[?;]([^#]*?))?(?:#.*)?\s*)", RE2::Latin1);
  IdentityUrl url;
  std::string login;
  std::string query;
  if (!RE2::FullMatch(mask_urls(text), url_pattern, &url.scheme, &login, &url.hosts, &url.path, &query)) return std::nullopt;
  if (!login.empty()) url.user = percent_decoded(identity_items(text.substr(text.find("://") + 3), ":@").front());
  url.scheme = identity_lowercase(url.scheme);
  url.hosts = percent_decoded(url.hosts);
  url.path = percent_decoded(url.path);
  for (const std::string& parameter : identity_items(query, "&;")) {
    const std::string name = parameter.substr(0, parameter.find('='));
    const std::string value = parameter.substr(std::min(name.size() + 1, parameter.size()));
    if (!name.empty() && value != kSecretMask) url.parameters.emplace(percent_decoded(name), percent_decoded(value));
  }
  return url;
}

std::optional<LibpqKeywords> read_libpq_keywords(const std::string& text) {
  static const RE2 pair_pattern(R"((?s)\s*(\w+)\s*=\s*(?:'((?:[^'\\]|\\.)*)'|((?:[^\s\\]|\\.)*))\s*)", RE2::Latin1);
  static const RE2 escape_pattern(R"((?s)\\(.))", RE2::Latin1);
  LibpqKeywords keywords;
  re2::StringPiece rest(text);
  for (std::string name, quoted, plain; RE2::Consume(&rest, pair_pattern, &name, &quoted, &plain);) {
    keywords[name] = quoted + plain;
    RE2::GlobalReplace(&keywords[name], escape_pattern, R"(\1)");
  }
  constexpr std::array kTelling{"host", "hostaddr", "port", "dbname", "service", "user", "password"};
  if (!rest.empty() || std::ranges::none_of(kTelling, [&](const char* name) { return keywords.contains(name); })) return std::nullopt;
  return keywords;
}

ServerIdentity libpq_identity(LibpqKeywords keywords, const std::string& user) {
  if (!user.empty()) keywords["user"] = user;
  const auto first_of = [&](const char* name, const char* fallback) { return keywords[keywords[name].empty() ? fallback : name]; };
  // A service file may name the database. Otherwise it defaults to the user's name.
  const std::string service = keywords["service"];
  return {.hosts = canonical_hosts(first_of("host", "hostaddr"), keywords["port"], "postgres"),
          .resource = service + '\n' + (service.empty() ? first_of("dbname", "user") : keywords["dbname"]) + keywords["database"]};
}

// The parameters of an HTTP API usually select data, whereas those of other protocols are client options.
bool parameter_selects_data(std::string_view scheme, std::string name) {
  constexpr auto kHttpOptions = std::to_array<std::string_view>({"limit", "count", "size", "pagesize", "perpage", "pagelimit", "batchsize",
                                                                 "maxresults", "top", "timeout", "auth", "pass", "passwd", "pwd"});
  constexpr auto kDatabaseNames = std::to_array<std::string_view>({"database", "databasename", "db", "dbname"});
  std::erase_if(name, [](char c) { return std::string_view("_-$[]").contains(c); });
  name = identity_lowercase(name);
  if (scheme == "http" || scheme == "https") return !is_secret_name(name) && std::ranges::count(kHttpOptions, name) == 0;
  return std::ranges::count(kDatabaseNames, name) > 0;
}

ServerIdentity url_identity(const IdentityUrl& url, const std::string& user) {
  if (url.scheme == "postgres" || url.scheme == "postgresql") {
    LibpqKeywords keywords{{"host", url.hosts}, {"dbname", url.path}, {"user", url.user}};
    for (const auto& [name, value] : url.parameters) keywords[name] = value;
    return libpq_identity(std::move(keywords), user);
  }
  ServerIdentity identity{.hosts = canonical_hosts(url.hosts, "", url.scheme), .resource = url.path};
  for (const auto& [name, value] : url.parameters) {
    if (parameter_selects_data(url.scheme, name)) identity.resource.append("\n").append(name).append("=").append(value);
  }
  return identity;
}

}  // namespace

ServerIdentity server_identity(std::string_view text, bool is_host_list, const std::string& user) {
  const std::string address(text);
  if (const auto url = read_identity_url(address)) return url_identity(*url, user);
  if (auto keywords = read_libpq_keywords(address)) return libpq_identity(*std::move(keywords), user);
  if (is_host_list && !text.empty()) return {.hosts = canonical_hosts(text.substr(text.rfind('@') + 1), "", "")};
  return {.resource = mask_urls(text)};
}

}  // namespace sluice::config
