// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/aws/responses.hpp"

#include <algorithm>
#include <pugixml.hpp>

#include <sluice/http/url.hpp>
#include <sluice/json_document.hpp>
#include <sluice/time/rfc3339.hpp>

namespace sluice::aws {
namespace {

constexpr std::size_t kTokenLikeLength = 64;
constexpr std::size_t kMessageLengthMax = 500;

[[noreturn]] void throw_invalid_response(const std::string& service, const std::string& problem) {
  throw CredentialError("the response of " + service + " " + problem, "check that the URL or command is that of the credential service");
}

// `field` returns the text of a member, or "".
Credentials credentials_from(const auto& field, const char* token_name, const std::string& service) {
  const auto checked = [&](const char* name, bool required) {
    std::string value(field(name));
    if (required && value.empty()) throw_invalid_response(service, std::string("has no ") + name);
    // The values go into request headers.
    if (std::ranges::any_of(value, [](char c) { return c <= ' ' || c > '~'; })) {
      throw_invalid_response(service, std::string("has an invalid ") + name);
    }
    return value;
  };
  Credentials found{checked("AccessKeyId", true), Secret(checked("SecretAccessKey", true)), Secret(checked(token_name, false))};
  if (const std::string expiration = checked("Expiration", false); !expiration.empty()) {
    const auto time_us = rfc3339_to_us(expiration);
    if (!time_us) throw_invalid_response(service, "has an invalid Expiration");
    found.expires = *time_us / 1'000'000;
  }
  return found;
}

JsonValue parse_or_missing(JsonDocument& document, std::string_view json) {
  try {
    return document.parse(json);
  } catch (const RecordError&) {
    return {};
  }
}

}  // namespace

Credentials parse_sts_credentials(std::string_view xml, const std::string& service) {
  pugi::xml_document document;
  if (!document.load_buffer(xml.data(), xml.size(), pugi::parse_default | pugi::parse_trim_pcdata)) {
    throw_invalid_response(service, "is not XML");
  }
  const pugi::xml_node found = document.find_node([](pugi::xml_node node) { return std::string_view(node.name()) == "Credentials"; });
  return credentials_from([&](const char* name) { return found.child_value(name); }, "SessionToken", service);
}

Credentials parse_json_credentials(std::string_view json, const std::string& service) {
  JsonDocument document;
  const JsonValue root = parse_or_missing(document, json);
  if (root["Code"].exists() && root["Code"].text() != "Success") {
    throw CredentialError(service + " reports " + describe_error(json, {}), "check the role's trust policy");
  }
  return credentials_from([&](const char* name) { return root[name].text(); }, "Token", service);
}

Credentials parse_process_credentials(std::string_view json, const std::string& service) {
  JsonDocument document;
  const JsonValue root = parse_or_missing(document, json);
  if (root["Version"].as_int64() != 1) throw_invalid_response(service, R"(is not a JSON object with "Version": 1)");
  return credentials_from([&](const char* name) { return root[name].text(); }, "SessionToken", service);
}

std::string describe_error(std::string_view body, std::initializer_list<std::string_view> secrets) {
  JsonDocument json;
  const JsonValue root = parse_or_missing(json, body);
  std::string code(root[root["Code"].exists() ? "Code" : "code"].text());
  std::string message(root[root["Message"].exists() ? "Message" : "message"].text());
  if (pugi::xml_document xml; xml.load_buffer(body.data(), body.size())) {
    const pugi::xml_node error = xml.find_node([](pugi::xml_node node) { return std::string_view(node.name()) == "Error"; });
    code = error.child_value("Code");
    message = error.child_value("Message");
  }
  return mask_secrets(code + (code.empty() || message.empty() ? "" : ": ") + message, secrets);
}

std::string mask_secrets(std::string message, std::initializer_list<std::string_view> secrets) {
  for (const std::string_view secret : secrets) {
    if (secret.empty()) continue;
    for (const std::string& form : {std::string(secret), url_encode(secret)}) {
      for (std::size_t at = 0; (at = message.find(form, at)) != std::string::npos; at += 3) message.replace(at, form.size(), "***");
    }
  }
  // After its first line, SignatureDoesNotMatch quotes the whole request.
  std::string_view rest = std::string_view(message).substr(0, message.find_first_of("\r\n"));
  std::string out;
  while (!rest.empty() && out.size() < kMessageLengthMax) {
    const std::string_view word = rest.substr(0, std::min(rest.find(' '), rest.size() - 1) + 1);
    const bool is_name = word.find("arn:") <= 1 || word.starts_with("https://");
    out += word.size() > kTokenLikeLength && !is_name ? "*** " : word.substr(0, kMessageLengthMax);
    rest.remove_prefix(word.size());
  }
  return out;
}

}  // namespace sluice::aws
