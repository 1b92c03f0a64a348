// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/dump_program.hpp"

#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <set>
#include <sstream>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include "connectors/lib/process/process_group.hpp"

namespace sluice::pg_dump {
namespace {

namespace fs = std::filesystem;

constexpr int kOutputPollMs = 50;
constexpr std::uint64_t kExitPollNs = 1'000'000;
constexpr std::size_t kDumpBytesMax = std::size_t{256} << 20U;

struct ProgramOutput {
  bool succeeded = false;
  std::string text;
  std::string errors;
};

ProgramOutput run_program(const ProcessSpec& spec, const Context& context) {
  ProcessGroup process(spec);
  ProgramOutput output;
  std::array<pollfd, 2> pipes{{{process.output().get(), POLLIN, 0}, {process.errors().get(), POLLIN, 0}}};
  std::string buffer(std::size_t{1} << 16U, '\0');
  while (pipes[0].fd >= 0 || pipes[1].fd >= 0) {
    context.throw_if_cancelled();
    ::poll(pipes.data(), pipes.size(), kOutputPollMs);
    for (pollfd& pipe : pipes) {
      if (pipe.fd < 0) continue;
      const ssize_t size = ::read(pipe.fd, buffer.data(), buffer.size());
      if (size > 0) (&pipe == pipes.data() ? output.text : output.errors).append(buffer, 0, static_cast<std::size_t>(size));
      if (size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR)) pipe.fd = -1;
    }
    if (output.text.size() + output.errors.size() > kDumpBytesMax) compare::reject_request("the schema's dump exceeds 256 MiB");
  }
  while (!process.status()) context.wait_until_ns(context.monotonic_ns() + kExitPollNs);
  output.succeeded = process.status() == 0;
  return output;
}

int first_number(std::string_view text) {
  int number = 0;
  text.remove_prefix(std::min(text.find_first_of("0123456789"), text.size()));
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

// Each program with its major version. Debian's wrapper only chooses among the packaged ones.
std::set<std::pair<int, std::string>> installed_programs(const Context& context) {
  std::set<std::pair<int, std::string>> programs;
  for (const auto& [parent, prefix] : {std::pair("/usr/lib/postgresql", ""), std::pair("/usr", "pgsql-")}) {
    std::error_code error;
    for (fs::directory_iterator it(parent, error), end; !error && it != end; it.increment(error)) {
      const std::string name = it->path().filename();
      const fs::path program = it->path() / "bin/pg_dump";
      if (name.starts_with(prefix) && ::access(program.c_str(), X_OK) == 0) programs.emplace(first_number(name), program);
    }
  }
  const char* const path = std::getenv("PATH");  // NOLINT(concurrency-mt-unsafe): nothing sets variables while plugins run
  std::istringstream directories(path == nullptr ? "" : path);
  for (std::string directory; std::getline(directories, directory, ':');) {
    std::error_code error;
    const fs::path program = fs::canonical(fs::path(directory) / "pg_dump", error);
    if (error || !directory.starts_with('/') || program.filename() == "pg_wrapper" || ::access(program.c_str(), X_OK) != 0) continue;
    const ProgramOutput version = run_program({.arguments = {program, "--version"}}, context);
    if (version.succeeded) programs.emplace(first_number(version.text), program);
  }
  return programs;
}

// Gives pg_dump the connection's login through its environment and a service file in memory, which keeps secrets out of the process list.
void add_login(const postgres::Connection& sql, ProcessSpec& spec) {
  std::map<std::string, std::string> values;
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> options(PQconninfo(sql.get()), PQconninfoFree);
  for (const PQconninfoOption* option = options.get(); option != nullptr && option->keyword != nullptr; ++option) {
    // An older libpq refuses the keywords that it does not know.
    const bool is_default = option->val == nullptr || (option->compiled != nullptr && std::string_view(option->compiled) == option->val);
    if (!is_default) values[option->keyword] = option->val;
  }
  for (const auto& [keyword, value] : sql.same_server()) values[keyword] = value;
  std::string service = "[sluice]\nconnect_timeout=30\n";
  for (const auto& [keyword, value] : values) {
    if (keyword == "service" || keyword == "password" || value.empty()) continue;
    if (value.find('\n') == std::string::npos) service += fmt::format("{}={}\n", keyword, value);
  }
  spec.files.push_back({.content = service, .variable = "PGSERVICEFILE"});
  spec.env = {{"PGPASSWORD", PQpass(sql.get())}, {"PGTZ", "UTC"}};
  for (const char* name : {"LD_LIBRARY_PATH", "KRB5CCNAME", "KRB5_CONFIG"}) {
    if (const char* const value = std::getenv(name)) spec.env[name] = value;  // NOLINT(concurrency-mt-unsafe): as above
  }
}

}  // namespace

std::string find_program(const postgres::Connection& sql, const Context& context) {
  constexpr int kVersionScale = 10'000;
  const int server = PQserverVersion(sql.get()) / kVersionScale;
  const std::set<std::pair<int, std::string>> programs = installed_programs(context);
  if (!programs.empty() && programs.rbegin()->first >= server) return programs.rbegin()->second;
  const std::string found =
      programs.empty() ? "none is installed" : fmt::format("{} has version {}", programs.rbegin()->second, programs.rbegin()->first);
  compare::reject_request(
      fmt::format("the server needs pg_dump {0} or later, but {1}; install it, as the package postgresql-client-{0} "
                  "from apt.postgresql.org does, or add its directory to PATH",
                  server, found));
}

std::optional<std::string> dump_schema(const postgres::Connection& sql, const Context& context, const std::vector<std::string>& excluded,
                                       const std::string& snapshot) {
  ProcessSpec spec{.arguments = {find_program(sql, context), "--dbname=service=sluice", "--no-password", "--section=pre-data",
                                 "--section=post-data", "--no-blobs", "--no-tablespaces", "--no-subscriptions", "--encoding=UTF8",
                                 "--lock-wait-timeout=60000"}};
  for (const std::string& table : excluded) spec.arguments.push_back("--exclude-table=" + table);
  if (!snapshot.empty()) spec.arguments.push_back("--snapshot=" + snapshot);
  // The login can name its certificates by relative paths.
  std::error_code is_deleted;
  if (const fs::path directory = fs::current_path(is_deleted); ::access(directory.c_str(), X_OK) == 0) spec.directory = directory;
  add_login(sql, spec);
  ProgramOutput output = run_program(spec, context);
  if (!output.succeeded && !snapshot.empty() && output.errors.find(snapshot) != std::string::npos) return std::nullopt;
  if (!output.succeeded) compare::reject_request("pg_dump failed: " + output.errors.substr(0, output.errors.find('\n')));
  if (output.text.find("\nSET standard_conforming_strings = off;\n") < output.text.find("\n-- Name: "))
    compare::reject_request(
        "the database has standard_conforming_strings off; run ALTER ROLE CURRENT_USER SET standard_conforming_strings = on");
  return std::move(output.text);
}

}  // namespace sluice::pg_dump
