// The transactional outbox pattern. A process can crash between committing to its database and publishing a message.
// With an outbox, the message is neither lost nor duplicated. Shop.cs is the application. This program places
// orders in a child process, kills that process four times, and counts the results.
//   dotnet run --project samples/Outbox                                          with SQLite
//   dotnet run --project samples/Outbox -- "Host=127.0.0.1;Username=me;Database=shop"
using System.Diagnostics;
using FloodActors;
using Microsoft.EntityFrameworkCore;
using Outbox;

const int OrderCount = 200;
if (args is ["shop", var database, var store])
{
    await Shop.RunAsync(database, store, OrderCount);
    return 0;
}

var folder = Directory.CreateTempSubdirectory("outbox-").FullName;
var connection = args.Length > 0 ? args[0] : $"Data Source={folder}/shop.db";
await using var shop = new ShopDatabase(connection);
await shop.Database.EnsureCreatedAsync();
for (var kills = 0; ; kills++)
{
    using var process = Process.Start(new ProcessStartInfo(
        "dotnet", [typeof(Shop).Assembly.Location, "shop", connection, $"{folder}/flood.db"])
    {
        RedirectStandardOutput = true,
    })!;
    if (kills < 4)
    {
        // Kill the process while it is placing orders.
        for (var placed = 0; placed < 30 + kills; placed++) await process.StandardOutput.ReadLineAsync();
        process.Kill();
    }
    await process.StandardOutput.ReadToEndAsync();
    await process.WaitForExitAsync();
    if (kills == 4) break;
}

var published = new List<Guid>();
using (var file = FloodLogFile.Open($"{folder}/flood.db"))
    await foreach (var order in file.ReadAsync("orders", FloodCodec.Json<Order>())) published.Add(order.Value.Id);
Console.WriteLine(
    $"{await shop.Orders.CountAsync()} orders, {published.Count} messages of {published.Distinct().Count()} orders, "
    + $"{await shop.Bills.CountAsync()} bills, after 4 kills");
Directory.Delete(folder, recursive: true);
return published.Count == OrderCount ? 0 : 1;
