// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include <sluice/context.hpp>
#include <sluice/paging/page.hpp>

#include "settings.hpp"

namespace source_template_connector {

// All that is known of the back end. One thread at a time; a call may block, but ends within a second after Context::stop() is requested.
// To fail, throw sluice::ConnectorError: the host decides when to try again, so nothing here waits and tries again.
// A client library's exception counts as a ConnectorError. When those repeat, the host replaces the back end, so nothing here reconnects.
class BackEnd {
 public:
  BackEnd() = default;
  BackEnd(const BackEnd&) = delete;
  BackEnd& operator=(const BackEnd&) = delete;
  virtual ~BackEnd() = default;

  // Connects, and checks that the back end accepts the configured credentials. Throws if it cannot.
  // The source calls it in open, and retries it according to [plugin_config.connect].
  virtual void connect() {}
  // Returns about request.limit items after request.after, oldest first, and changes nothing in the back end. Give each item the cursor
  // that the back end can filter by:
  //   Cursor::number(id)           WHERE id > ? ORDER BY id
  //   Cursor::timestamp(time, id)  WHERE (time, id) > (?, ?) ORDER BY time, id; or time >= ?, but never time > ?
  //   Cursor::opaque(id)           ?starting_after=ID
  // If the response names a next page, set Page::next_token; it comes back as request.page_token. Tokens also work without cursors.
  // reference/sdk-paging.md in the manual covers links, numbered pages, newest-first listings and child resources.
  virtual sluice::Page fetch(const sluice::PageRequest& request) = 0;
};

[[nodiscard]] std::unique_ptr<BackEnd> make_back_end(const Settings& settings, sluice::Context& context);

}  // namespace source_template_connector
