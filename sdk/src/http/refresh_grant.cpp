// SPDX-License-Identifier: Apache-2.0
#include "refresh_grant.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <optional>
#include <sstream>
#include <thread>
#include <utility>
#include <vector>

#include <sluice/abi/secret_state.h>

#include "../pure/fnv1a.hpp"
#include "token_request.hpp"

namespace sluice::detail {
namespace {

constexpr std::string_view kOauthSecretName = "oauth2";
constexpr Duration kRefreshTimeoutMax = std::chrono::seconds(30);
constexpr Duration kRefreshGrace = std::chrono::seconds(5);    // after a cancellation, and of the lease after the request's timeout
constexpr Duration kLeaseAheadMax = std::chrono::minutes(10);  // a later end comes from a wrong clock
constexpr Duration kLeasePause{100};
constexpr int kLeaseChecksMax = 100;
constexpr int kStoreAttemptsMax = 10;
constexpr std::size_t kFingerprintsMax = 32;

// It is stored only beside the tokens, so it need not be one-way.
std::uint64_t token_fingerprint(std::string_view text) {
  return Fnv1a().add(text).value();
}

struct StoredTokens {
  std::string refresh_token{};
  std::string access_token{};
  std::int64_t renew_at_ms = 0;
  std::int64_t lease_until_ms = 0;
  std::uint64_t lease_id = 0;
  std::uint64_t request = 0;                // fingerprint of the settings that the access token was requested with
  std::vector<std::uint64_t> configured{};  // fingerprints of the configured refresh tokens that were used, oldest first

  [[nodiscard]] static StoredTokens decode(const Secret& stored) {
    StoredTokens tokens;
    if (stored.empty()) return tokens;
    std::istringstream in{std::string(stored.reveal())};
    in.imbue(std::locale::classic());
    std::getline(in, tokens.refresh_token);
    std::getline(in, tokens.access_token);
    std::string version;
    in >> version >> tokens.renew_at_ms >> tokens.lease_until_ms >> tokens.lease_id >> tokens.request;
    if (!in || version != "v1") {
      throw ConnectorError("http.oauth", "the stored OAuth2 tokens have an unknown format",
                           {.hint = "run the plugin version that stored them, or run `sluice state reset`"});
    }
    for (std::uint64_t fingerprint = 0; in >> fingerprint;) tokens.configured.push_back(fingerprint);
    return tokens;
  }

  [[nodiscard]] Secret encode() const {
    std::string text = refresh_token + '\n' + access_token + "\nv1 " + std::to_string(renew_at_ms) + ' ' + std::to_string(lease_until_ms) +
                       ' ' + std::to_string(lease_id) + ' ' + std::to_string(request);
    for (const std::uint64_t fingerprint : configured) text.append(" ").append(std::to_string(fingerprint));
    return Secret(std::move(text));
  }
};

// The result of a refresh that the host has not stored yet.
struct UnstoredTokens {
  StoredTokens before;
  StoredTokens after;
};

// Keeps such results beyond the connector object, which a failed open destroys.
class UnstoredTokensTable {
 public:
  static UnstoredTokensTable& instance() {
    static UnstoredTokensTable table;
    return table;
  }
  void put(const std::string& key, UnstoredTokens tokens) {
    const std::scoped_lock lock(mutex_);
    by_key_.insert_or_assign(key, std::move(tokens));
  }
  [[nodiscard]] std::optional<UnstoredTokens> take(const std::string& key) {
    const std::scoped_lock lock(mutex_);
    auto node = by_key_.extract(key);
    if (node.empty()) return std::nullopt;
    return std::move(node.mapped());
  }

 private:
  std::mutex mutex_;
  std::map<std::string, UnstoredTokens> by_key_;
};

// Returns early if `stop` is requested. Unlike Context::wait_until_ns, it ignores the connector's cancellation.
void pause_for(Duration time, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, time, [] { return false; });
}

// Its token is requested kRefreshGrace after `stop`.
class DelayedStop {
 public:
  explicit DelayedStop(std::stop_token stop) : forward_(std::move(stop), Forward{begun_}) {}
  DelayedStop(const DelayedStop&) = delete;
  DelayedStop& operator=(const DelayedStop&) = delete;
  ~DelayedStop() { begun_.request_stop(); }

  [[nodiscard]] std::stop_token token() const { return delayed_.get_token(); }

 private:
  struct Forward {
    std::stop_source target;
    void operator()() { target.request_stop(); }
  };

  std::stop_source begun_;
  std::stop_source delayed_;
  std::stop_callback<Forward> forward_;
  std::jthread timer_{[this](const std::stop_token& destroyed) {
    pause_for(std::chrono::hours(24), begun_.get_token());
    pause_for(kRefreshGrace, destroyed);
    delayed_.request_stop();
  }};
};

class RefreshGrant {
 public:
  RefreshGrant(const HttpLoginSettings& settings, const Context& context)
      : oauth_(settings.oauth2),
        http_(static_cast<const HttpSettings&>(settings)),
        context_(context),
        configured_(token_fingerprint(oauth_.refresh_token.reveal())),
        request_(token_fingerprint(oauth_.token_url + '\n' + oauth_.client_id + '\n' + oauth_.scope)),
        key_(std::string(context.connector_key()) + ' ' + oauth_.token_url) {
    http_.timeout = std::min(http_.timeout, kRefreshTimeoutMax);
  }

  [[nodiscard]] AccessToken access_token(std::string_view rejected) const {
    for (int check = 0; check < kLeaseChecksMax; ++check) {
      if (const auto unstored = UnstoredTokensTable::instance().take(key_)) store(*unstored);
      context_.throw_if_cancelled();
      const Secret stored = context_.secret_state(kOauthSecretName);
      StoredTokens tokens = StoredTokens::decode(stored);
      const std::int64_t now = now_ms();
      const bool is_usable = has_used_configured(tokens) && tokens.request == request_ && now < tokens.renew_at_ms;
      if (is_usable && !tokens.access_token.empty() && tokens.access_token != rejected) {
        return {tokens.access_token, Duration(tokens.renew_at_ms - now)};
      }
      if (now < tokens.lease_until_ms && tokens.lease_until_ms <= now + kLeaseAheadMax.count()) {
        pause_for(kLeasePause, context_.stop());
        continue;
      }
      tokens.lease_until_ms = now + (http_.timeout + kRefreshGrace).count();
      tokens.lease_id = context_.random();
      if (context_.replace_secret_state(kOauthSecretName, stored, tokens.encode())) return refresh(tokens);
    }
    throw ConnectorError("http.oauth", "another instance of the connector is refreshing the OAuth2 token",
                         {.hint = "if that instance was killed, its lease ends within 35 seconds", .retry_after = std::chrono::seconds(1)});
  }

 private:
  [[nodiscard]] std::int64_t now_ms() const { return context_.wall_us() / 1000; }
  [[nodiscard]] bool has_used_configured(const StoredTokens& tokens) const {
    return std::ranges::count(tokens.configured, configured_) > 0;
  }

  // A newly configured token replaces the stored one only when the server has accepted it, so a typing error can be rolled back.
  [[nodiscard]] AccessToken refresh(const StoredTokens& leased) const {
    StoredTokens next = leased;
    next.lease_until_ms = 0;
    next.lease_id = 0;
    const std::string spent(has_used_configured(leased) ? std::string_view(leased.refresh_token) : oauth_.refresh_token.reveal());
    const std::int64_t began_ms = now_ms();
    TokenResponse response;
    try {
      const DelayedStop stop(context_.stop());
      response = request_tokens(oauth_, http_, spent, stop.token());
    } catch (const OutcomeError&) {
      release(leased, next);
      throw;
    }
    next.refresh_token = response.refresh_token.empty() ? spent : response.refresh_token;
    next.access_token = response.access_token;
    next.renew_at_ms = began_ms + (response.lifetime * 9 / 10).count();
    next.request = request_;
    if (!has_used_configured(next)) next.configured.push_back(configured_);
    if (next.configured.size() > kFingerprintsMax) next.configured.erase(next.configured.begin());
    // An access token that does not fit must not keep the refresh token from being stored.
    if (next.encode().reveal().size() + 64 > SLUICE_SECRET_VALUE_MAX_BYTES) next.access_token.clear();
    store({leased, next});
    context_.throw_if_cancelled();
    if (response.access_token.empty()) throw_no_access_token();
    return {response.access_token, Duration(next.renew_at_ms - now_ms())};
  }

  void release(const StoredTokens& leased, const StoredTokens& released) const {
    try {
      (void)context_.replace_secret_state(kOauthSecretName, leased.encode(), released.encode());
    } catch (const ConnectorError& error) {
      context_.log(LogLevel::kDebug, std::string("the OAuth2 lease is left to expire: ") + error.what());
    }
  }

  void store(const UnstoredTokens& tokens) const {
    Secret expected = tokens.before.encode();
    std::string problem = "the stored value keeps changing";
    for (int attempt = 0; attempt < kStoreAttemptsMax; ++attempt) {
      try {
        if (context_.replace_secret_state(kOauthSecretName, expected, tokens.after.encode())) return;
        // The lease has expired. These tokens are still the newest unless another instance has stored a refresh token.
        expected = context_.secret_state(kOauthSecretName);
        if (StoredTokens::decode(expected).refresh_token != tokens.before.refresh_token) return;
      } catch (const ConnectorError& error) {
        problem = error.what();
        pause_for(kLeasePause, {});
      }
    }
    UnstoredTokensTable::instance().put(key_, tokens);
    throw ConnectorError("secret_state.failed", "cannot store the new OAuth2 tokens: " + problem,
                         {.hint = "they are kept in memory until the log accepts them; do not restart the connector",
                          .retry_after = std::chrono::seconds(1)});
  }

  const OauthSettings& oauth_;
  HttpSettings http_;
  const Context& context_;
  std::uint64_t configured_;
  std::uint64_t request_;
  std::string key_;
};

}  // namespace

AccessToken stored_access_token(const HttpLoginSettings& settings, const Context& context, std::string_view rejected) {
  return RefreshGrant(settings, context).access_token(rejected);
}

}  // namespace sluice::detail
