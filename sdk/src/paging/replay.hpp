// SPDX-License-Identifier: Apache-2.0
// Lets a page that takes several requests load under a request limit that allows only one per poll.
#pragma once

#include <cstddef>
#include <exception>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include <sluice/paging/page.hpp>

#include "token_trail.hpp"

namespace sluice::detail {

// While attempts to load a page are throttled, it keeps their responses, and each attempt continues where the previous one ended.
class Replay {
 public:
  void end_attempt(bool was_throttled) {
    is_on_ = was_throttled;
    next_ = 0;
    if (!was_throttled) responses_.clear();
  }

  // Returns the response to a PageRequest or a ChildRequest.
  template <typename Request, typename Fetch>
  Page respond(const Request& request, const Fetch& fetch) {
    if (!is_on_) return fetch(request);
    Response asked{.request = key_of(request)};
    if (next_ == responses_.size() || responses_[next_].request != asked.request) {
      responses_.resize(next_);
      try {
        asked.page = fetch(request);
      } catch (const OutcomeError& error) {
        if (is_throttled(error)) throw;
        asked.error = std::current_exception();
      }
      responses_.push_back(std::move(asked));
    }
    const Response& response = responses_[next_++];
    if (response.error) std::rethrow_exception(response.error);
    return response.page;
  }

 private:
  using PageKey = std::tuple<std::optional<Cursor>, std::optional<Cursor>, std::string, std::uint32_t>;
  using ChildKey = std::tuple<std::string, std::string, std::string>;

  struct Response {
    std::variant<PageKey, ChildKey> request = {};
    Page page = {};
    std::exception_ptr error = {};
  };

  static PageKey key_of(const PageRequest& request) { return {request.after, request.before, request.page_token, request.limit}; }
  static ChildKey key_of(const ChildRequest& request) { return {request.kind, request.parent, request.page_token}; }

  std::vector<Response> responses_;
  std::size_t next_ = 0;
  bool is_on_ = false;
};

}  // namespace sluice::detail
