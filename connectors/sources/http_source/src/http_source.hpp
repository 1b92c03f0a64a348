// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/paging/source.hpp>
#include <sluice/plugin.hpp>

#include "page.hpp"
#include "page_request.hpp"
#include "position.hpp"
#include "settings.hpp"

namespace sluice::http_source {

// Makes the requests that the settings `paging` and `cursor` describe.
class HttpSource : public PagedSource {
 public:
  using Config = Settings;
  static constexpr Descriptor kDescriptor{.id = "http_source", .summary = "Polls an HTTP API", .records = {.kind = RecordKind::kRows}};

  HttpSource(Config config, Context& context);

 protected:
  void connect() override;
  Page fetch(const PageRequest& request) override;
  std::uint64_t next_request_ns(std::uint64_t deadline_ns) override;
  [[nodiscard]] std::uint64_t request_digest(std::string_view token) const override;
  [[nodiscard]] std::optional<Bookmark> bookmark_of(std::string_view state) const override;
  [[nodiscard]] std::optional<std::string> state_of(const Bookmark& position) const override;

 private:
  // The request that follows a page. The other members are those of Page.
  struct Step {
    Position position;
    std::vector<ItemRun> repeats = {};
    bool caught_up = false;
  };

  [[nodiscard]] bool was_visited(const Position& position) const { return was_requested(request_at(settings_, position).digest()); }
  // Returns a 2xx response, or a 304 if there is an ETag. Throws ConnectorError otherwise.
  [[nodiscard]] const HttpResult& request_page(const Position& at);
  // Fills page_, and returns Position::page of the next one. Returns nothing if the page is not modified.
  std::optional<std::string> load(const Position& at);
  void check_repeated_page(const Position& at);
  void update_conditions(const Position& at) const;
  [[nodiscard]] bool is_expired(const Position& at, const Outcome& failure) const;
  [[nodiscard]] std::string restart_token(const Position& at) const;
  [[nodiscard]] Step step_after(Position at, const std::string& next_page);
  [[nodiscard]] Step step_after_last_page(const Position& at, const ItemRun& whole);

  Settings settings_;
  HttpApi api_;
  Response page_;
  std::string etag_;          // of the page that is requested again
  ItemRun last_value_;        // the records with the last cursor value
  CursorRange pass_cursors_;  // of the pages that this instance has read since the first page
};

}  // namespace sluice::http_source
