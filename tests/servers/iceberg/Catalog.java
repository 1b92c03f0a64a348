// SPDX-License-Identifier: Apache-2.0
import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Map;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.jdbc.JdbcCatalog;
import org.apache.iceberg.rest.RESTCatalogAdapter;
import org.apache.iceberg.rest.RESTCatalogServlet;
import org.apache.iceberg.util.JsonUtil;
import org.eclipse.jetty.ee11.servlet.ServletContextHandler;
import org.eclipse.jetty.ee11.servlet.ServletHolder;
import org.eclipse.jetty.server.Server;

/** Apache Iceberg's REST catalog on loopback. POST /engine/OPERATION?namespace=N&table=T runs Engine. Arguments: PORT S3_ENDPOINT. */
public final class Catalog {
  public static void main(String[] arguments) throws Exception {
    JdbcCatalog catalog = new JdbcCatalog();
    catalog.initialize("test", Map.of("uri", "jdbc:sqlite:catalog.db", "clients", "1", "jdbc.schema-version", "V1", "warehouse", "s3://lake",
        "io-impl", "org.apache.iceberg.aws.s3.S3FileIO", "s3.endpoint", arguments[1], "s3.path-style-access", "true"));
    ServletContextHandler handler = new ServletContextHandler();
    handler.addServlet(new ServletHolder(new RESTCatalogServlet(new RESTCatalogAdapter(catalog))), "/*");
    handler.addServlet(new ServletHolder(new HttpServlet() {
      @Override
      protected void doPost(HttpServletRequest request, HttpServletResponse response) throws IOException {
        Table table = catalog.loadTable(TableIdentifier.of(request.getParameter("namespace"), request.getParameter("table")));
        Object result = new Engine(table).run(request.getPathInfo().substring(1), request.getParameter("argument"));
        JsonUtil.mapper().writeValue(response.getOutputStream(), result);
      }
    }), "/engine/*");
    Server server = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(arguments[0])));
    server.setHandler(handler);
    server.start();
  }
}
