// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <span>

#include <sluice/context.hpp>
#include <sluice/record.hpp>

#include "settings.hpp"

namespace sink_template_connector {

// All that is known of the back end. One thread at a time; a call may block, but ends within a second after Context::stop() is requested.
// To fail, throw what sluice/outcome.hpp offers: the host decides when to try again, so nothing here waits and tries again.
// A client library's exception counts as a ConnectorError. When those repeat, the host replaces the back end, so nothing here reconnects.
class BackEnd {
 public:
  BackEnd() = default;
  BackEnd(const BackEnd&) = delete;
  BackEnd& operator=(const BackEnd&) = delete;
  virtual ~BackEnd() = default;

  // Connects, and checks that the back end accepts the configured credentials. Throws if it cannot.
  // open() retries it according to [plugin_config.connect].
  virtual void connect() {}
  // Stores all the records or none, and returns when they are durable. There are 1 to max_records, in order, from one partition.
  // sluice::dedup_key(batch, record) is the same on every attempt: store under it to make redelivery harmless. Throws:
  //   RecordError     the records will always be rejected. The caller bisects them to find the bad one.
  //   TransientError  the same records may succeed later.
  //   AmbiguousError  there was no response, and a retry could store duplicates. It does not make the host reconnect.
  //   ConnectorError  no record is at fault: the connection is lost, or the back end denies access or lacks the target.
  virtual void push(const sluice::Batch& batch, std::span<const sluice::Record> records) = 0;
};

[[nodiscard]] std::unique_ptr<BackEnd> make_back_end(const Settings& settings, sluice::Context& context);

}  // namespace sink_template_connector
