// SPDX-License-Identifier: Apache-2.0
#include "runtime/definitions/provider.hpp"

#include <pthread.h>

#include <algorithm>
#include <condition_variable>

#include <fmt/format.h>
#include <sluice/http_client.hpp>
#include <sluice/line_decoder.hpp>

#include "core/base/clock.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/definitions/errc.hpp"

namespace sluice::definitions {
namespace json = boost::json;
namespace {

constexpr Size kResponseMax = 16 * kMiB;
constexpr std::size_t kProvidedMax = 1000;
constexpr std::chrono::milliseconds kFirstRetry{1000};

// Errors never quote the URL or the body, because both may hold secrets.
Result<std::string> fetch_body(const config::ProviderConfig& config, const std::stop_token& stop) {
  const std::string authorization = "Bearer " + config.token;
  std::vector<HttpHeader> headers{{"Accept", "application/json"}};
  if (!config.token.empty()) headers.push_back({"Authorization", authorization});
  HttpResult result = http_perform_once({.connect_timeout = config.timeout,
                                         .total_timeout = config.timeout,
                                         .max_body = kResponseMax,
                                         .ca_file = config.ca_file.string(),
                                         .decompress = true},
                                        {.url = config.url, .headers = headers}, stop);
  if (result.body_cut) return fail(sluice::Errc::kLimit, "the response is larger than the limit of 16 MiB");
  if (result.end != HttpEnd::kAnswered) return fail(sluice::Errc::kIo, "the request failed: " + result.summary);
  if (result.status != 200) return fail(sluice::Errc::kIo, fmt::format("the response has status {}, not 200", result.status));
  return std::move(result.body);
}

Result<json::array> fetch_list(const config::ProviderConfig& config, const std::stop_token& stop) {
  SLUICE_TRY(const std::string body, fetch_body(config, stop));
  boost::system::error_code error;
  json::value response;
  try {
    response = json::parse(decode_text(body), error);
  } catch (const TextError& unreadable) {
    return fail(sluice::Errc::kDecode, fmt::format("cannot read the response: {}", unreadable.what()));
  }
  if (error) return fail(sluice::Errc::kDecode, "the response is not JSON: " + error.message());
  json::value* list = response.find_pointer(config.list_pointer, error);
  if (list == nullptr || !list->is_array())
    return fail(sluice::Errc::kDecode, fmt::format("the response has no array at `list_pointer` = \"{}\"", config.list_pointer));
  if (list->get_array().size() > kProvidedMax)
    return fail(sluice::Errc::kLimit, fmt::format("the response has more than {} connectors", kProvidedMax));
  return std::move(list->get_array());
}

Result<Document> parse_item(const json::value& item, const std::string& pointer, std::size_t index) {
  const std::string name = fmt::format("item {}", index);
  boost::system::error_code error;
  const json::value* definition = item.find_pointer(pointer, error);
  if (definition == nullptr) return fail(sluice::Errc::kDecode, fmt::format("{} has nothing at `item_pointer` = \"{}\"", name, pointer));
  SLUICE_TRY(Document document, require_document(*definition, name));
  if (!config::is_connector_key(document.text("key"))) return fail(sluice::Errc::kDecode, name + " has no valid `key`");
  return document;
}

}  // namespace

void Provider::start() {
  thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

Provider::Status Provider::status() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

void Provider::run(const std::stop_token& stop) {
  pthread_setname_np(pthread_self(), "sluice-provider");
  std::condition_variable_any timer;
  service_.load_stored();  // a cluster member starts without them, and poll() needs their versions
  for (std::chrono::milliseconds backoff = kFirstRetry; !stop.stop_requested();) {
    const auto polled = poll(stop);
    if (stop.stop_requested()) return;
    const std::vector<std::string> errors = polled ? *polled : std::vector{polled.error().message()};
    std::unique_lock lock(mutex_);
    if (errors != status_.errors) {
      for (const std::string& error : errors) logging::Logger().warn("provider: {}", error);
      if (errors.empty()) logging::Logger().info("provider: all definitions are applied");
    }
    status_.errors = errors;
    if (polled) status_.last_success_at = system_clock().wall();
    const auto delay = errors.empty() ? config_.interval : std::min(backoff, config_.interval);
    backoff = errors.empty() ? kFirstRetry : delay * 2;
    timer.wait_for(lock, stop, delay, [] { return false; });
  }
}

Result<std::vector<std::string>> Provider::poll(const std::stop_token& stop) {
  // Writes expect the versions from before the request. A slow response therefore cannot undo a newer one on another node.
  const auto before = service_.loaded();
  SLUICE_TRY(const json::array items, fetch_list(config_, stop));
  std::vector<std::string> errors;
  std::map<std::string, std::vector<Document>> wanted;
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (const auto document = parse_item(items[i], config_.item_pointer, i)) {
      wanted[document->text("key")].push_back(*document);
    } else {
      errors.push_back(document.error().message());
    }
  }
  const auto note = [&](const std::string& key, const Result<Applied>& result) {
    if (!result && !result.error().is(Errc::kVersionConflict)) errors.push_back(fmt::format("{}: {}", key, result.error().message()));
  };
  // An unreadable item may be any of the missing connectors.
  const bool complete = errors.empty();
  for (const auto& [key, entry] : before->entries) {
    if (complete && entry.managed_by == ManagedBy::kProvider && !wanted.contains(key) && !stop.stop_requested())
      note(key, service_.remove(key, {.writer = ManagedBy::kProvider, .expected_version = entry.version}));
  }
  // Sources go first, because the first connector of a topic creates it and a source's topic options take precedence.
  for (const bool sources : {true, false}) {
    for (const auto& [key, documents] : wanted) {
      if (stop.stop_requested() || (documents.front().text("type") == "source") != sources) continue;
      const std::uint64_t version = before->entries.contains(key) ? before->entries.at(key).version : 0;
      if (documents.size() > 1) {
        errors.push_back(key + ": several items have this key, so none is applied");
      } else {
        note(key, service_.apply(documents.front(), {.writer = ManagedBy::kProvider, .expected_version = version}));
      }
    }
  }
  return errors;
}

}  // namespace sluice::definitions
