// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <vector>

#include <sluice/plugin.hpp>

#include "connectors/lib/sql/connection_age.hpp"
#include "connectors/lib/sql/polling/page_reader.hpp"

namespace sluice::sql {

// A source that polls its tables over one connection. They take turns, a page at a time.
class Poller : public Source {
 public:
  void open(std::optional<std::string_view> state) override;
  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t /*batch_id*/, BatchResult result) override { outbox_.settle(result); }
  // A half-read page holds a lock on the table.
  void pause() override { readers_.clear(); }
  void close() override { readers_.clear(); }

 protected:
  using Readers = std::vector<std::unique_ptr<PageReader>>;

  // `state_error` is the code for an unusable stored state.
  Poller(PollingSettings settings, Context& context, std::string_view state_error)
      : settings_(std::move(settings)), host_(context), state_error_(state_error) {}

  // Opens a connection, and returns one reader on it for each of PollingSettings::relations.
  [[nodiscard]] virtual Readers connect() = 0;
  // Whether the statement fails in the same way until a person changes it, the schema, a privilege or the data.
  [[nodiscard]] virtual bool is_faulty_statement(const ConnectorError& error) const = 0;

 private:
  void run_statements(const std::function<void()>& statements) const;
  // Empties readers_. Connects if there are none, or if their connection is old and a round is about to start.
  [[nodiscard]] Readers take_readers();

  const PollingSettings settings_;
  Context& host_;
  const std::string_view state_error_;
  std::optional<Cursors> cursors_;  // as of the last row read
  cdc::Outbox<Cursors> outbox_;
  Readers readers_;
  ConnectionAge age_;
  std::size_t turn_ = 0;
};

}  // namespace sluice::sql
